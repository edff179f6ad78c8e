"""Create a subscription."""

from collections.abc import Mapping, Sequence
from typing import Final

from django.db import transaction

from audit.record import record
from catalog.errors import InvalidInput, WrongMoment
from catalog.models import Environment, Project, User
from catalog.secrets.binding import bind_secret
from integrations.notifications.audit_events import NotificationEvent
from integrations.notifications.ending import place_of
from integrations.notifications.models import Pace, Subscription
from integrations.notifications.permissions import require_to_tell
from integrations.notifications.wanted import channel_named, check, in_words

MOST: Final = 100
"""The limit per account."""


@transaction.atomic(durable=True)
def subscribe(  # noqa: PLR0913 -- keyword-only form fields
    *,
    channel: str,
    events: Sequence[str],
    address: str = "",
    secret: str = "",
    options: Mapping[str, str] | None = None,
    pace: str = Pace.AT_ONCE,
    project: Project | None = None,
    environment: Environment | None = None,
    by: User,
) -> Subscription:
    """Subscribe a destination to future events of these types.

    Email to the user's own address requires only view access to the project. Other destinations
    require ``manage_project``.

    Raises:
        NotPermitted: ``by`` cannot add this destination.
        InvalidInput: a field is invalid.
        InvalidState: the account has reached the subscription limit.
    """
    subscription = Subscription(
        owner=by,
        channel=channel,
        address=address.strip(),
        secret=secret.strip(),
        options=dict(options or {}),
        events=list(events),
        pace=pace,
        project=project,
        environment=environment,
    )
    if channel == "email" and subscription.address.casefold() in {"", by.email.casefold()}:
        subscription.address = ""
        if not by.email:
            raise InvalidInput.of("address", "Your account has no email address. Enter one here.")
    else:
        require_to_tell(project, by)
    check(subscription)
    if Subscription.objects.standing().filter(owner=by).count() >= MOST:
        raise WrongMoment(
            f"You have reached the limit of {MOST} subscriptions. End one before you add another."
        )
    bind_secret(channel_named(channel).secret_ref(subscription), field="secret", by=by)
    subscription.save(force_insert=True)
    record(
        NotificationEvent.SUBSCRIBED,
        subject=subscription,
        by=by,
        private={"place": place_of(subscription)},
        what=in_words(subscription),
        channel=channel,
    )
    return subscription
