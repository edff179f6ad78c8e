"""What people do to subscriptions. What is sent stands in the deliveries, not in the log."""

from audit.names import EventName


class NotificationEvent(EventName):
    """Events of subscriptions."""

    SUBSCRIBED = "notifications.subscribed", "{actor} had {place} told of {what}."
    CHANGED = "notifications.changed", "{actor} changed what {place} is told of: {what}."
    ENDED = "notifications.ended", "{place} is told of nothing any more. {why}"
    PAUSED = (
        "notifications.paused",
        "The subscription for {place} was paused because the user who added it lost access.",
    )
    CONFIRMED = "notifications.confirmed", "{actor} confirmed the subscription for {place}."
    TESTED = "notifications.tested", "{actor} had a test message sent to {place}."
    SENT_AGAIN = "notifications.sent_again", "{actor} had {count} sent to {place} again."
