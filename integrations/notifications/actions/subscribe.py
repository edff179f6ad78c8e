"""Let somebody or something be told."""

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
"""Subscriptions of one account."""


@transaction.atomic(durable=True)
def subscribe(  # noqa: PLR0913 -- keyword-only, and each is a field of the form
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
    """Tell a receiver of everything of these kinds in a project, from the next event on.

    Mail to oneself needs no right but to see the project; everything else, the right to manage it.

    Raises:
        NotPermitted: ``by`` may not decide that.
        InvalidInput: a field does not fit.
        WrongMoment: the account has too many.
    """
    wanted = Subscription(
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
    if channel == "email" and wanted.address.casefold() in {"", by.email.casefold()}:
        wanted.address = ""
        if not by.email:
            raise InvalidInput.of("address", "Your account has no e-mail address; give one.")
    else:
        require_to_tell(project, by)
    check(wanted)
    if Subscription.objects.standing().filter(owner=by).count() >= MOST:
        raise WrongMoment(f"You have {MOST} subscriptions, and no more are kept. End one first.")
    bind_secret(channel_named(channel).secret_ref(wanted), field="secret", by=by)
    wanted.save(force_insert=True)
    record(
        NotificationEvent.SUBSCRIBED,
        subject=wanted,
        by=by,
        private={"place": place_of(wanted)},
        what=in_words(wanted),
        channel=channel,
    )
    return wanted
