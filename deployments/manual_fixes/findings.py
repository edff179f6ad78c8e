"""The finding through which pages and reports show a manual fix. The caller has locked the environment."""

from datetime import datetime
from typing import Final

from django.db.models import QuerySet

from deployments.executors.later_deployments import find_replacement
from deployments.findings.kinds import drift, unapproved_image
from deployments.findings.kinds.manual_fix import KIND
from deployments.findings.leftovers import LEFT_BY
from deployments.findings.transitions import close_finding, open_finding, supersede_finding
from deployments.manual_fixes.models import ManualFix
from deployments.models import Target
from deployments.observation.location import get_watched_location
from models_registry.models import Finding, Severity

_NOT_OBSERVED: Final = (
    "Gatehouse watches this environment, and had not observed a change that this fix explains. It shows "
    "what the cluster runs instead, and reports any difference as drift."
)


def find_or_open_finding(fix: ManualFix) -> Finding:
    """Return the finding for a new fix. What Gatehouse observes itself takes precedence over the report."""
    if ending := _find_ending(fix):
        return _open_resolved(fix, *ending)
    for earlier in _select_unresolved(fix, KIND.name):
        supersede_finding(earlier)
    observed = _select_unresolved(fix, drift.KIND.name, unapproved_image.KIND.name)
    if finding := observed.filter(manual_fix=None).exclude(facts__has_key=LEFT_BY).first():
        return finding
    if get_watched_location(Target.objects.filter(environment=fix.environment).first()):
        return _open_resolved(fix, fix.recorded_at, _NOT_OBSERVED)
    return _open(fix, place=fix.artifact.name)


def _select_unresolved(fix: ManualFix, *kinds: str) -> QuerySet[Finding]:
    findings = Finding.objects.unsettled().filter(environment=fix.environment)
    return findings.filter(kind__in=kinds, facts__artifact=fix.artifact.name)


def _find_ending(fix: ManualFix) -> tuple[datetime, str] | None:
    """Return when and how the fix was replaced, if that happened before it was recorded."""
    later = fix.environment.manual_fixes.filter(artifact=fix.artifact, fixed_at__gt=fix.fixed_at)
    endings = [(row.fixed_at, "A later manual fix replaced it.") for row in later]
    state = find_replacement(fix.environment_id, fix.artifact.name, fix.fixed_at)
    if state and state.finished_at:
        endings.append((state.finished_at, f"CR-{state.change_request_id} replaced the fix."))
    return min(endings, default=None)


def _open_resolved(fix: ManualFix, ended_at: datetime, reason: str) -> Finding:
    """It has no place, because a later fix's open finding may have that of the artifact."""
    finding = _open(fix, place="", ended_at=ended_at)
    close_finding(finding, reason)
    return finding


def _open(fix: ManualFix, *, place: str, ended_at: datetime | None = None) -> Finding:
    return open_finding(
        fix.environment,
        KIND.name,
        place=place,
        sentence=fix.description,
        severity=Severity.MEDIUM,
        facts={
            "artifact": fix.artifact.name,
            "version": fix.version,
            "digests": [fix.digest] if fix.digest else [],
            "fixed_at": fix.fixed_at.isoformat(),
        },
        owner=fix.recorded_by,
        fixed_at=fix.fixed_at.isoformat(),
        ended_at=ended_at and ended_at.isoformat(),
    )
