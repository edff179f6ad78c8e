"""A custom evidence kind decides what a report means, so redefining it can make a gate pass."""

from collections.abc import Mapping
from typing import Any

from catalog.models import Environment
from catalog.permissions import GlobalPermission
from catalog.protection.review import require_second_approver
from releases.models import BaselinePolicy
from releases.policy.baselines.effective import get_effective_policies
from releases.policy.document import Policy


def review_evidence_kind(name: str, before: Mapping[str, Any], after: Mapping[str, Any]) -> None:
    """Require a second person if a gate of a protected environment or of a baseline reads the kind."""
    protected = list(Environment.objects.protected().select_related("project"))
    policies = get_effective_policies(protected)
    affected = [
        environment
        for environment in protected
        if _reads_kind(policies[environment.pk].policy, name)
    ]
    in_baseline = any(
        _reads_kind(Policy.from_document(baseline.policy_version.document), name)
        for baseline in BaselinePolicy.objects.active()
    )
    if before != after and (affected or in_baseline):
        require_second_approver(
            summary=f"Redefine the evidence kind {name}",
            before=before,
            after=after,
            permission=GlobalPermission.EDIT_POLICIES,
            environments=affected,
        )


def _reads_kind(policy: Policy | None, name: str) -> bool:
    gates = policy.gates if policy else ()
    return any(name in {gate.evidence, gate.excused_by} for gate in gates)
