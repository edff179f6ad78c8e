"""Audit events for subscriptions. Sent messages are recorded as deliveries instead."""

from audit.recording.event_types import EventName


class NotificationEvent(EventName):
    """Changes to subscriptions."""

    SUBSCRIBED = "notifications.subscribed", "{actor} subscribed {place} to notifications: {what}."
    CHANGED = "notifications.changed", "{actor} changed the notifications for {place}: {what}."
    ENDED = "notifications.ended", "The subscription for {place} ended. {why}"
    PAUSED = (
        "notifications.paused",
        "The subscription for {place} was paused because the user who added it lost access.",
    )
    CONFIRMED = "notifications.confirmed", "{actor} resumed the subscription for {place}."
    TESTED = "notifications.tested", "{actor} sent a test message to {place}."
    RESENT = "notifications.sent_again", "{actor} resent {count} to {place}."
