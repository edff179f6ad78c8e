"""Create a subscription."""

from collections.abc import Mapping, Sequence
from typing import Final

from django.db import transaction

from audit.recording.record import record
from catalog.errors import InvalidInput, InvalidState
from catalog.models import Environment, Project, User
from catalog.secrets.binding import bind_secret
from common.governance import Safeguard, governed
from integrations.notifications.audit_events import NotificationEvent
from integrations.notifications.lifecycle import describe_destination
from integrations.notifications.models import Frequency, Subscription
from integrations.notifications.permissions import require_can_add_destination
from integrations.notifications.validation import (
    describe_subscription,
    get_channel,
    validate_subscription,
)

MAX_SUBSCRIPTIONS: Final = 100
"""The limit per account."""


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def subscribe(  # noqa: PLR0913 -- keyword-only form fields
    *,
    channel: str,
    events: Sequence[str],
    address: str = "",
    secret: str = "",
    options: Mapping[str, str] | None = None,
    pace: str = Frequency.IMMEDIATE,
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
            raise InvalidInput.for_field(
                "address", "Your account has no email address. Enter one here."
            )
    else:
        require_can_add_destination(project, by)
    validate_subscription(subscription)
    if Subscription.objects.active().filter(owner=by).count() >= MAX_SUBSCRIPTIONS:
        raise InvalidState(
            f"You have reached the limit of {MAX_SUBSCRIPTIONS} subscriptions. End one before "
            "you add another."
        )
    bind_secret(get_channel(channel).secret_ref(subscription), field="secret", by=by)
    subscription.save(force_insert=True)
    record(
        NotificationEvent.SUBSCRIBED,
        subject=subscription,
        by=by,
        private={"place": describe_destination(subscription)},
        what=describe_subscription(subscription),
        channel=channel,
    )
    return subscription
