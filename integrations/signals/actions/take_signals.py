"""Process an alert webhook: open new alerts, close resolved ones and refresh repeated ones."""

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from hmac import compare_digest
from typing import Any, Final

from django.db import transaction
from django.utils import timezone

from catalog.tokens import digest_of
from integrations.signals.errors import SignalRefused, UnknownSender
from integrations.signals.models import LONGEST_KEY, Signal, SignalSource, SignalState
from integrations.signals.registry import known_sources
from integrations.signals.source import Heard
from integrations.signals.speaking import begin, finish

MOST: Final = 500
"""Further alerts in the same payload are ignored."""
LATE_WITHIN: Final = timedelta(hours=1)
"""For this long after an alert closes, a repeat with the same start time is a duplicate."""
WRITTEN_EVERY: Final = timedelta(minutes=1)
"""Repeats of an open alert are written at most this often."""


def sender(name: str, token: str) -> SignalSource:
    """Return the alert source that the token authenticates.

    Raises:
        UnknownSender: the name or the token is wrong.
    """
    source = SignalSource.objects.standing().filter(name=name).first()
    expected_digest = source.digest if source else digest_of("")
    if not compare_digest(expected_digest, digest_of(token)) or source is None:
        raise UnknownSender("The alert source name or token is invalid.")
    return source


def take_signals(source: SignalSource, body: Any) -> int:
    """Process an authenticated payload and return the number of alerts in it.

    Raises:
        InvalidAlertPayload: the payload cannot be parsed. The error is stored on the source.
    """
    try:
        incoming = _read(source, body)
    except SignalRefused as error:
        SignalSource.objects.filter(pk=source.pk).exclude(trouble=error.sentence).update(
            trouble=error.sentence
        )
        raise
    _keep(source, incoming)
    return len(incoming)


def _read(source: SignalSource, body: Any) -> Sequence[Heard]:
    kind = known_sources().get(source.kind)
    if kind is None or not isinstance(body, Mapping):
        raise SignalRefused("The request body must be a JSON object.")
    return kind.read(body, source.mapping)


@transaction.atomic(durable=True)
def _keep(source: SignalSource, incoming: Sequence[Heard]) -> None:
    # Lock the source, so that concurrent identical payloads create one alert.
    source = SignalSource.objects.select_for_update(no_key=True).get(pk=source.pk)
    now = timezone.now()
    newest = {parsed.key[:LONGEST_KEY]: parsed for parsed in incoming[:MOST]}
    related = ("source", "environment__project", "finding__environment", "finding__project")
    existing = Signal.objects.filter(source=source, key__in=newest).select_related(*related)
    latest_by_key = {
        stored.key: stored for stored in existing.order_by("key", "-pk").distinct("key")
    }
    for key, parsed in newest.items():
        alert = latest_by_key.get(key)
        if alert is None or alert.state == SignalState.CLOSED:
            if parsed.is_open and not _is_late(alert, parsed, now):
                begin(source, parsed, now)
        elif not parsed.is_open:
            finish(alert, now, "The alert source reported the alert as resolved.")
        elif now - alert.heard_at >= WRITTEN_EVERY:
            alert.heard_at, alert.times = now, alert.times + 1
            alert.save(update_fields=["heard_at", "times"])
    ignored = len(incoming) - MOST
    warning = (
        f"{ignored} alerts were ignored because the payload had too many." if ignored > 0 else ""
    )
    is_write_due = source.heard_at is None or now - source.heard_at >= WRITTEN_EVERY
    if is_write_due or source.trouble != warning:
        source.heard_at, source.trouble = now, warning
        source.save(update_fields=["heard_at", "trouble"])


def _is_late(closed: Signal | None, incoming: Heard, now: datetime) -> bool:
    """Return whether this is a late duplicate of a closed alert, as HA monitors can send."""
    if closed is None or closed.ended_at is None or incoming.at is None:
        return False
    return incoming.at <= closed.ended_at and now - closed.ended_at < LATE_WITHIN
