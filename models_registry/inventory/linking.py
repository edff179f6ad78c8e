"""Give each model artifact one inventory record, under its name. Call from inside an action."""

from collections.abc import Iterable

from django.db.models import Q

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.models import Artifact, User
from models_registry.inventory.audit_events import InventoryEvent
from models_registry.inventory.merging import merge_record
from models_registry.inventory.models import InventoryModel, Lifecycle
from models_registry.inventory.names import get_name_key, get_record_name
from models_registry.inventory.tiers import MODEL_KINDS, get_highest_tier


def link_artifact(
    artifact: Artifact, *, by: User, predecessors: Iterable[InventoryModel] = ()
) -> None:
    """Create the artifact's record, or link the record of the same name in any spelling.

    The tier is at least the project's: a record entered before its model was reviewed by nobody.

    Args:
        predecessors: the records of earlier models that had this name in a registry. Their tier and
            retirement carry over, so that deleting and recreating a model sheds neither.
    """
    if artifact.kind not in MODEL_KINDS:
        return
    name = get_record_name(artifact)
    release_registry_name(artifact, artifact.name, by=by)
    namesakes = _find_namesakes(artifact, name)
    free = [row for row in namesakes if row.artifact_id is None or row.name == name]
    row = min(free, key=lambda row: row.name != name, default=None)
    earlier = [*predecessors, *(other for other in namesakes if other != row)]
    tier = get_highest_tier([artifact.project.risk_tier, *(other.risk_tier for other in earlier)])
    retired_at = max(earlier, key=lambda other: other.pk).retired_at if earlier else None
    if row is None:
        row, _ = InventoryModel.objects.get_or_create(
            project=artifact.project,
            name=name,
            defaults={
                "artifact": artifact,
                "risk_tier": tier,
                "lifecycle": Lifecycle.RETIRED if retired_at else Lifecycle.ACTIVE,
                "retired_at": retired_at,
            },
        )
    if row.artifact_id is not None:
        return
    row = lock_row(row)
    row.artifact, row.name = artifact, name
    row.set_risk_tier(get_highest_tier([row.risk_tier, tier]))
    if retired_at and not row.is_retired:
        row.lifecycle, row.retired_at = Lifecycle.RETIRED, retired_at
    row.save()
    record(
        InventoryEvent.LINKED,
        subject=row,
        by=by,
        risk_tier=row.risk_tier,
        lifecycle=str(row.lifecycle),
    )


def release_registry_name(artifact: Artifact, name: str, *, by: User) -> None:
    """Make the project's other artifacts stop using this registry name, except for gates."""
    holders = Artifact.objects.filter(project=artifact.project_id, registry_name=name)
    for holder in holders.exclude(pk=artifact.pk):
        holder.registry_name = ""
        holder.save(update_fields=["registry_name"])
        rename_record(holder, by=by)


def rename_record(artifact: Artifact, *, by: User) -> None:
    """Give the artifact's record its current name, and merge the records that have that name."""
    name = get_record_name(artifact)
    ids = [row.pk for row in _find_namesakes(artifact, name)]
    records = InventoryModel.objects.filter(
        Q(artifact=artifact) | Q(pk__in=ids, artifact=None, merged_into=None)
    )
    locked = list(records.select_for_update(no_key=True).order_by("pk"))
    row = next((row for row in locked if row.artifact_id), None)
    if row is None:
        link_artifact(artifact, by=by)
        return
    for duplicate in locked:
        if duplicate != row:
            merge_record(duplicate, row, was_renamed=len(artifact.registry_names) > 1, by=by)
    if row.name != name:
        before, row.name = row.name, name
        row.save(update_fields=["name"])
        # The overdue check recognizes its findings by the record's name.
        row.findings.filter(kind="validation_overdue").update(place=name)
        record(InventoryEvent.RENAMED, subject=row, by=by, before=before)


def _find_namesakes(artifact: Artifact, name: str) -> list[InventoryModel]:
    records = artifact.project.inventory_models.filter(
        Q(artifact=None) | Q(name__iexact=name), merged_into=None
    )
    return [row for row in records.order_by("pk") if get_name_key(row.name) == get_name_key(name)]
