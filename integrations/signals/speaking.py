"""Open and close alerts, with their findings and audit events. Called inside an action."""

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
"""Reactions that a worker runs, because they submit a request of their own."""


def begin(source: SignalSource, incoming: Heard, now: datetime) -> Signal:
    """Store a new alert, open its finding and enqueue its reaction."""
    environment = environment_of(source, incoming.labels)
    alert = Signal(
        source=source,
        key=incoming.key[:LONGEST_KEY],
        severity=incoming.severity,
        title=incoming.title[:500].replace("\x00", ""),
        link=incoming.link if incoming.link.startswith(("https://", "http://")) else "",
        labels=dict(incoming.labels),
        environment=environment,
        started_at=min(incoming.at or now, now),
        heard_at=now,
        is_due=environment is not None and source.reaction in _LATER,
    )
    alert.link = alert.link[:1000]
    if environment is not None and source.reaction != Reaction.NOTE:
        alert.finding = open_finding(
            environment,
            "alert",
            place=_place_of(alert),
            sentence=f"Alert from {source.name}: {alert.title}",
            severity=Severity(alert.severity),
            facts={"link": alert.link, "labels": alert.labels},
        )
    alert.save(force_insert=True)
    _record(SignalEvent.OPENED, alert)
    if alert.is_due:
        nudge(alert.pk)
    return alert


def _place_of(alert: Signal) -> str:
    """Return the finding's location, numbered if another open alert has the same title."""
    location = f"{alert.title[:120]} ({alert.source.name})"
    open_findings = Finding.objects.unsettled().filter(environment=alert.environment, kind="alert")
    taken = set(open_findings.filter(place__startswith=location).values_list("place", flat=True))
    numbered = (f"{location} {number}" for number in count(2))
    return (
        location
        if location not in taken
        else next(candidate for candidate in numbered if candidate not in taken)
    )


def finish(alert: Signal, now: datetime, reason: str) -> None:
    """Close the alert, and cancel its reaction if that has not started."""
    # A worker may have reacted since the caller read the row.
    alert.refresh_from_db(
        fields=["is_due", "consequence", "change_request", "retraining"],
        from_queryset=Signal.objects.select_for_update(no_key=True),
    )
    if alert.is_due:
        alert.consequence = "No automatic reaction: the alert ended first."
    cancel_reaction(alert, reason="The alert has ended.")
    alert.state, alert.ended_at, alert.heard_at = SignalState.CLOSED, now, now
    alert.is_due = False
    alert.save()
    if alert.finding is not None and alert.finding.state != FindingState.SETTLED:
        close_finding(alert.finding, reason)
    _record(SignalEvent.CLOSED, alert)


def _record(event: SignalEvent, alert: Signal) -> None:
    record(
        event,
        subject=alert.environment or alert.source,
        by=the_portal(),
        source=alert.source.name,
        title=alert.title,
        severity=str(alert.severity),
        signal=alert.pk,
    )
