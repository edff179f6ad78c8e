"""Record deletions in MLflow. The snapshots are kept and a finding is opened."""

from collections.abc import Sequence

from django.db import transaction
from django.utils import timezone

from catalog.models import User
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task
from common.governance import Safeguard, governed
from models_registry.models import FindingKind, ModelVersion, RegisteredModel, Registry
from models_registry.sync.deletion_findings import escalate_deletion_findings
from models_registry.sync.findings import open_model_finding
from models_registry.sync.leases import lock_leased_sync


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def mark_model_deleted(model: RegisteredModel, *, holder: str, by: User) -> None:
    """Mark a model and its versions as deleted in MLflow.

    Raises:
        LeaseLost: Another worker is syncing the registry.
    """
    lock_leased_sync(model.registry, holder)
    now = timezone.now()
    if RegisteredModel.objects.filter(pk=model.pk, gone_at=None).update(gone_at=now) == 0:
        return
    count = ModelVersion.objects.filter(model=model, gone_at=None).update(gone_at=now)
    enqueue_task(
        REEVALUATE_PROJECT_TASK, model.registry.project_id
    )  # block their pending deployments
    open_model_finding(
        model,
        FindingKind.MODEL_DELETED,
        f"Model {model.name} and its {count} versions were deleted in "
        f"{model.registry.product.label}. Gatehouse keeps the imported data.",
        by=by,
        versions=count,
    )
    escalate_deletion_findings(model.registry, by=by)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def mark_versions_deleted(
    model: RegisteredModel, numbers: Sequence[int], *, holder: str, by: User
) -> None:
    """Mark versions as deleted in MLflow.

    Raises:
        LeaseLost: Another worker is syncing the registry.
    """
    lock_leased_sync(model.registry, holder)
    enqueue_task(
        REEVALUATE_PROJECT_TASK, model.registry.project_id
    )  # block their pending deployments
    rows = ModelVersion.objects.filter(model=model, number__in=numbers, gone_at=None)
    for row in rows.order_by("number"):
        row.model = model
        row.gone_at = timezone.now()
        row.save(update_fields=["gone_at"])
        open_model_finding(
            model,
            FindingKind.VERSION_DELETED,
            f"Version {row} was deleted in {model.registry.product.label}. Gatehouse keeps the "
            "imported data.",
            by=by,
            version=row,
        )
    escalate_deletion_findings(model.registry, by=by)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def recheck_deletions(registry: Registry, *, holder: str, by: User) -> None:
    """Escalate the open findings about earlier deletions whose versions are deployed.

    Raises:
        LeaseLost: Another worker is syncing the registry.
    """
    lock_leased_sync(registry, holder)
    escalate_deletion_findings(registry, by=by)
