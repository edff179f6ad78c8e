"""The approved and the running version of a drift finding."""

from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import F, OuterRef, Value
from django.db.models.functions import Coalesce, NullIf

from models_registry.models import Finding
from releases.models import Approval, ChangeRequest
from releases.models.change_request import ApprovalDecision

_VERSION: Final = "release__items__artifact_version"


@dataclass(frozen=True, kw_only=True)
class VersionComparison:
    """Both sides, as they were when the finding was opened.

    Attributes:
        approved_digest: empty if nothing was approved.
        deployment: the request that deployed it, with ``version_id``, ``version_name`` and
            ``approver_names``.
        running: the image reference or pointer value, if it is known.
        changed_by: the Kubernetes field manager, if it is known.
    """

    artifact: str
    approved_digest: str
    deployment: ChangeRequest | None
    running: str
    running_digests: list[str]
    changed_by: str


def compare_versions(finding: Finding) -> VersionComparison | None:
    """Return the comparison, or None if the finding is not about a version. At most one query."""
    facts: dict[str, Any] = finding.facts
    if "approved" not in facts or "artifact" not in facts:
        return None
    name, _, digest = facts.get("image", "").partition("@")
    deployments = []
    if facts["approved"]:
        deployments = _load_deployment(
            finding.environment_id, finding.found_at, facts["artifact"], facts["approved"]
        )
    return VersionComparison(
        artifact=facts["artifact"],
        approved_digest=facts["approved"],
        deployment=next(iter(deployments), None),
        running=name or facts.get("value", ""),
        running_digests=[digest] if digest else facts.get("digests", []),
        changed_by=facts.get("by", ""),
    )


def _load_deployment(
    environment: int | None, before: datetime, artifact: str, digest: str
) -> list[ChangeRequest]:
    approvals = Approval.objects.filter(
        change_request=OuterRef("pk"), decision=ApprovalDecision.APPROVED, voided_at=None
    )
    name = Coalesce(NullIf("person__full_name", Value("")), "person__username")
    requests = ChangeRequest.objects.filter(
        environment=environment,
        deployed_at__lte=before,
        release__items__artifact_version__digest=digest,
        release__items__artifact_version__artifact__name=artifact,
    )
    return list(
        requests.annotate(
            version_id=F(_VERSION),
            version_name=F(f"{_VERSION}__version"),
            approver_names=ArraySubquery(approvals.order_by("pk").values(name=name)),
        ).order_by("-deployed_at")[:1]
    )
