"""Find the unfinished change requests that would resolve a finding."""

from django.db.models import Q

from catalog.models import ArtifactVersion
from deployments.findings.kinds import (
    gate_regression,
    monitoring,
    rollback_unavailable,
    vulnerability,
)
from deployments.findings.registry import get_finding_kinds
from models_registry.models import Finding, FindingState
from releases.models import ChangeKind, ChangeRequest
from releases.states import ACTIVE_STATES

MAX_PENDING_FIXES = 5


def find_pending_fixes(finding: Finding) -> list[ChangeRequest]:
    """Return the newest requests whose deployment would resolve the finding; one query."""
    kind = get_finding_kinds().get(finding.kind)
    if finding.state == FindingState.SETTLED or (kind is not None and kind.has_diff):
        return []
    requests = ChangeRequest.objects.filter(
        _build_condition(finding), environment=finding.environment_id, state__in=ACTIVE_STATES
    )
    return list(requests.select_related("release").distinct()[:MAX_PENDING_FIXES])


def _build_condition(finding: Finding) -> Q:
    if finding.kind == rollback_unavailable.KIND.name:
        return Q()
    if finding.kind == gate_regression.KIND.name:
        failing = ArtifactVersion.objects.filter(
            releases__change_requests=finding.facts.get("change_request", 0),
            artifact__name=finding.place.partition(" ")[0],
        )
        replacements = ArtifactVersion.objects.filter(artifact__in=failing.values("artifact"))
        return Q(
            release__artifact_versions__in=replacements.exclude(digest__in=failing.values("digest"))
        )
    if finding.kind == vulnerability.KIND.name:
        return Q(pk__in=[])  # Whether a version has the fix is only assessed once it runs.
    artifact = finding.facts.get("artifact")
    deploys_artifact = Q(release__artifact_versions__artifact__name=artifact) if artifact else Q()
    kind = get_finding_kinds().get(finding.kind)
    if artifact and kind is not None and (kind.can_restore or kind is monitoring.KIND):
        return deploys_artifact
    # A deployment does not resolve the other kinds by itself, so only responses to an incident count.
    return deploys_artifact & ~Q(kind=ChangeKind.PROMOTION)
