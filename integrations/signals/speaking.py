"""Open and close signals, with their findings and events. Called inside of an action."""

from datetime import datetime
from itertools import count
from typing import Final

from audit.record import record
from catalog.models import the_portal
from deployments.findings.writing import close_finding, open_finding
from integrations.signals.audit_events import SignalEvent
from integrations.signals.binding import environment_of
from integrations.signals.models import LONGEST_KEY, Reaction, Signal, SignalSource, SignalState
from integrations.signals.queue import nudge
from integrations.signals.reactions.cancelling import cancel_reaction
from integrations.signals.source import Heard
from models_registry.models import Finding, FindingState, Severity

_LATER: Final = {Reaction.ROLLBACK, Reaction.RETRAINING}
"""What a worker does, since it asks for a change of its own."""


def begin(source: SignalSource, heard: Heard, now: datetime) -> Signal:
    """Write down something new, and what follows from it."""
    environment = environment_of(source, heard.labels)
    signal = Signal(
        source=source,
        key=heard.key[:LONGEST_KEY],
        severity=heard.severity,
        title=heard.title[:500].replace("\x00", ""),
        link=heard.link if heard.link.startswith(("https://", "http://")) else "",
        labels=dict(heard.labels),
        environment=environment,
        started_at=min(heard.at or now, now),
        heard_at=now,
        is_due=environment is not None and source.reaction in _LATER,
    )
    signal.link = signal.link[:1000]
    if environment is not None and source.reaction != Reaction.NOTE:
        signal.finding = open_finding(
            environment,
            "alert",
            place=_place_of(signal),
            sentence=f"{source.name} says: {signal.title}",
            severity=Severity(signal.severity),
            facts={"link": signal.link, "labels": signal.labels},
        )
    signal.save(force_insert=True)
    _record(SignalEvent.OPENED, signal)
    if signal.is_due:
        nudge(signal.pk)
    return signal


def _place_of(signal: Signal) -> str:
    """Return the title, numbered where another signal that holds says the same there."""
    place = f"{signal.title[:120]} ({signal.source.name})"
    standing = Finding.objects.unsettled().filter(environment=signal.environment, kind="alert")
    taken = set(standing.filter(place__startswith=place).values_list("place", flat=True))
    numbered = (f"{place} {number}" for number in count(2))
    return place if place not in taken else next(each for each in numbered if each not in taken)


def finish(signal: Signal, now: datetime, why: str) -> None:
    """Close the signal, and cancel its reaction if that has not started."""
    # A worker may have reacted since the caller read the row.
    signal.refresh_from_db(
        fields=["is_due", "consequence", "change_request", "retraining"],
        from_queryset=Signal.objects.select_for_update(no_key=True),
    )
    if signal.is_due:
        signal.consequence = "No automatic reaction: the alert ended first."
    cancel_reaction(signal, reason="The alert has ended.")
    signal.state, signal.ended_at, signal.heard_at = SignalState.CLOSED, now, now
    signal.is_due = False
    signal.save()
    if signal.finding is not None and signal.finding.state != FindingState.SETTLED:
        close_finding(signal.finding, why)
    _record(SignalEvent.CLOSED, signal)


def _record(event: SignalEvent, signal: Signal) -> None:
    record(
        event,
        subject=signal.environment or signal.source,
        by=the_portal(),
        source=signal.source.name,
        title=signal.title,
        severity=str(signal.severity),
        signal=signal.pk,
    )
