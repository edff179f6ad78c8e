"""Open findings for overlaps that no reviewer has seen, such as those that predate the protection."""

from collections import defaultdict

from django.db import transaction
from django.utils import timezone

from catalog.db.locking import lock_projects
from catalog.models import Environment
from catalog.protection.overlaps import Overlap
from catalog.protection.required_protection import enforce_overlapping_environments
from common.governance import Safeguard, governed
from deployments.findings.kinds.shared_destination import KIND
from deployments.findings.transitions import close_finding, open_finding, reopen_finding
from deployments.models import ReviewedOverlap
from deployments.protection.overlaps import find_overlaps
from models_registry.models import Finding, Severity


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def check_shared_destinations(project_id: int) -> None:
    """Bring the findings of one project's protected environments up to date. Idempotent."""
    lock_projects([project_id])
    enforce_overlapping_environments(project_id)
    overlaps = _find_unreviewed(project_id)
    rows = Finding.objects.unsettled().filter(project=project_id, kind=KIND.name)
    for finding in rows.select_for_update(no_key=True).order_by("pk"):
        if not overlaps.pop((finding.environment_id or 0, finding.place), None):
            close_finding(finding, "The destination is no longer shared without a review.")
        elif finding.accepted_until is not None and finding.accepted_until <= timezone.now():
            reopen_finding(finding)
    for (_, place), shared in overlaps.items():
        environment = shared[0].environment
        destinations = ", ".join(sorted({overlap.description for overlap in shared}))
        open_finding(
            environment,
            KIND.name,
            place=place,
            sentence=(
                f"{environment.name} shares {destinations} with {place}, which can deploy "
                "here under its own rules. Give each environment its own destination."
            ),
            severity=Severity.MEDIUM,
            facts={},
        )


def _find_unreviewed(project_id: int) -> dict[tuple[int, str], list[Overlap]]:
    """Group the overlaps by protected environment and by the other one's display name."""
    rows = ReviewedOverlap.objects.filter(environment__project=project_id, other__protected=True)
    reviewed = set(rows.values_list("environment", "other"))
    grouped = defaultdict(list)
    for overlap in find_overlaps([project_id]):
        environment, other = overlap.environment, overlap.other
        is_in_use = environment.retired_at is None and other.retired_at is None
        if environment.protected and is_in_use and (environment.pk, other.pk) not in reviewed:
            grouped[environment.pk, _name(other, project_id)].append(overlap)
    return grouped


def _name(other: Environment, project_id: int) -> str:
    if other.project_id == project_id:
        return f"the environment {other.name}"
    return "an environment of another project"
