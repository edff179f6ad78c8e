"""Open and resolve findings automatically. Called inside an action that has locked the environment."""

from datetime import datetime
from typing import Any, Final

from django.db.models import Q, QuerySet
from django.utils import timezone

from catalog.models import Environment
from catalog.models.user import UserKind
from deployments.findings.gathering import situation_in
from deployments.findings.kind import FindingKind, Found
from deployments.findings.registry import judge, known_kinds
from deployments.findings.situation import Situation
from deployments.findings.waiting import Waiting
from deployments.findings.writing import close_finding, open_again, open_finding
from deployments.models import Deployment, Target
from deployments.observation.mirror import Observation
from models_registry.models import Finding
from releases.models import ChangeRequest

MOST_AT_ONCE: Final = 100
"""The limit per transaction, highest priority first, so that the environment is not locked for long."""


def keep_findings(
    environment: Environment, target: Target, observation: Observation, pending: Waiting
) -> None:
    """Update the environment's findings to match an observation.

    Skipped while a deployment is in progress, because differences are expected then.
    """
    if Deployment.objects.unfinished().filter(environment=environment).exists():
        pending.since.clear()
        return
    now = timezone.now()
    context = situation_in(environment, target, observation)
    detected = list(judge(context))
    watched = [
        finding_kind.name for finding_kind in known_kinds().values() if finding_kind.is_watched
    ]
    rows = Finding.objects.unsettled().filter(environment=environment, kind__in=watched)
    unresolved = {(row.kind, row.place): row for row in rows}
    current = {(kind.name, problem.place): problem for kind, problem in detected}
    for key, finding in list(unresolved.items()):
        problem = current.get(key)
        if problem is None:
            close_finding(unresolved.pop(key), "The problem is no longer detected.")
        elif _facts(problem) != finding.facts:
            close_finding(
                unresolved.pop(key), "The problem has changed and is tracked as a new finding."
            )
        elif finding.accepted_until is not None and finding.accepted_until <= now:
            open_again(finding)
    due = pending.ripe(detected, now)
    new = [(kind, problem) for kind, problem in due if (kind.name, problem.place) not in unresolved]
    for kind, problem in new[:MOST_AT_ONCE]:
        _open(context, kind, problem)
    if len(new) > MOST_AT_ONCE:
        pending.look_again_at = now
    _look_again_when_accepted_ends(pending, rows)


def _look_again_when_accepted_ends(pending: Waiting, rows: "QuerySet[Finding]") -> None:
    ends = rows.filter(~Q(accepted_until=None)).order_by("accepted_until")
    first: datetime | None = ends.values_list("accepted_until", flat=True).first()
    times = [time for time in (pending.look_again_at, first) if time is not None]
    pending.look_again_at = min(times, default=None)


def _open(context: Situation, kind: FindingKind, problem: Found) -> None:
    approved = context.approved.get(problem.artifact)
    owner = None
    if approved is not None:
        request = ChangeRequest.objects.select_related("requested_by").get(pk=approved.number)
        owner = request.requested_by if request.requested_by.kind == UserKind.PERSON else None
    open_finding(
        context.environment,
        kind.name,
        place=problem.place,
        sentence=problem.sentence,
        severity=kind.severity(context),
        facts=_facts(problem),
        owner=owner,
    )


def _facts(problem: Found) -> dict[str, Any]:
    return {**problem.facts, **({"artifact": problem.artifact} if problem.artifact else {})}
