"""Import registered models as artifacts and record changes to them."""

from collections.abc import Sequence
from datetime import datetime

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.models import Artifact, Tier, User
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK, enqueue_task
from common.governance import Safeguard, governed
from models_registry.audit_events import ModelEvent
from models_registry.clients.base import RemoteModel
from models_registry.clients.naming import build_artifact_name
from models_registry.inventory.linking import link_artifact
from models_registry.inventory.models import InventoryModel
from models_registry.models import FindingKind, ModelVersion, RegisteredModel, Registry, Severity
from models_registry.models.alias import ALIAS_TARGET_REGISTRY_KIND
from models_registry.sync.aliases import (
    find_environment_by_alias,
    get_alias_target_id,
)
from models_registry.sync.artifact_names import set_registry_names, update_artifact_names
from models_registry.sync.deletion_findings import escalate_deletion_findings
from models_registry.sync.findings import open_model_finding
from models_registry.sync.leases import lock_leased_sync
from models_registry.sync.prompts.tags import get_artifact_kind
from models_registry.sync.queue import MESSAGE_TTL_SECONDS, POLL_TARGET_TASK
from models_registry.sync.shared_aliases import find_foreign_owners, is_moved_by_gatehouse


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def import_registered_models(
    registry: Registry, seen: Sequence[RemoteModel], *, read_since: datetime, holder: str, by: User
) -> None:
    """Create or update the given models, which were read after ``read_since``. Idempotent.

    Raises:
        LeaseLost: Another worker is syncing the registry.
    """
    lock_leased_sync(registry, holder)
    rows = RegisteredModel.objects.filter(
        registry=registry, gone_at=None, name__in=[remote_model.name for remote_model in seen]
    )
    existing = {row.name: row for row in rows}
    for remote_model in seen:
        row = existing.get(remote_model.name)
        if row is not None:
            row.registry = registry
            if _is_recreated(row, remote_model):
                _mark_replaced(row, by=by)
                row = None
        if row is None:
            _create_model(registry, remote_model, by=by)
        elif row.fingerprint != remote_model.fingerprint:
            _update_model(row, remote_model, read_since=read_since, by=by)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def rename_model(model: RegisteredModel, seen: RemoteModel, *, holder: str, by: User) -> None:
    """Apply a rename from MLflow. The model keeps its identity and artifact."""
    lock_leased_sync(model.registry, holder)
    _rename(model, model.name, seen.name, by=by)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def swap_model_names(
    one: RegisteredModel, other: RegisteredModel, *, holder: str, by: User
) -> None:
    """Swap the names of two models, as was done in MLflow. Both keep their identity."""
    lock_leased_sync(one.registry, holder)
    first, second = one.name, other.name
    # Use a temporary name to satisfy the unique constraint. MLflow names cannot contain a colon.
    one.name = f":{one.pk}"
    one.save(update_fields=["name"])
    _rename(other, second, first, by=by)
    _rename(one, first, second, by=by)


def _rename(model: RegisteredModel, before: str, after: str, *, by: User) -> None:
    model.name = after
    model.former_names = [*model.former_names, before]
    model.save(update_fields=["name", "former_names"])
    update_artifact_names(model, by=by)
    open_model_finding(
        model,
        FindingKind.MODEL_RENAMED,
        f"Model {before} was renamed to {after} in {model.registry.product.label}. Its "
        "artifact in Gatehouse is unchanged.",
        by=by,
        before=before,
        after=after,
    )


def _is_recreated(row: RegisteredModel, remote: RemoteModel) -> bool:
    """Return whether the model was deleted and a new one was created with the same name."""
    before, now = row.created_in_mlflow_at, remote.created_at
    return before is not None and now is not None and before != now


def _mark_replaced(row: RegisteredModel, *, by: User) -> None:
    now = timezone.now()
    row.gone_at = now
    row.save(update_fields=["gone_at"])
    ModelVersion.objects.filter(model=row, gone_at=None).update(gone_at=now)
    enqueue_task(
        REEVALUATE_PROJECT_TASK, row.registry.project_id
    )  # block their pending deployments
    open_model_finding(
        row,
        FindingKind.NUMBER_REUSED,
        f"Model {row.name} was deleted in {row.registry.product.label} and its name was reused. "
        "Gatehouse keeps the imported data and imports the new model as a separate artifact.",
        by=by,
    )
    escalate_deletion_findings(row.registry, by=by)


def _create_model(registry: Registry, remote: RemoteModel, *, by: User) -> RegisteredModel:
    artifact = Artifact.objects.create(
        project_id=registry.project_id,
        name=build_artifact_name(registry, remote.name),
        kind=get_artifact_kind(remote.tags),
    )
    set_registry_names(artifact, [remote.name], by=by)
    namesakes = RegisteredModel.objects.filter(
        Q(name=remote.name) | Q(former_names__contains=[remote.name]),
        registry__project=registry.project_id,
    )
    predecessors = InventoryModel.objects.filter(artifact__in=namesakes.values("artifact"))
    link_artifact(artifact, by=by, predecessors=predecessors)
    model = RegisteredModel(
        registry=registry,
        artifact=artifact,
        name=remote.name,
        created_in_mlflow_at=remote.created_at,
    )
    _copy_fields(model, remote)
    model.save(force_insert=True)
    record(
        ModelEvent.MODEL_TAKEN_IN,
        subject=model,
        by=by,
        artifact=artifact.name,
        registry=registry.name,
        aliases=[f"{alias} → {number}" for alias, number in sorted(remote.aliases.items())],
    )
    return model


def _update_model(
    model: RegisteredModel, remote: RemoteModel, *, read_since: datetime, by: User
) -> None:
    before, changed = dict(model.aliases), []
    if model.description != remote.description:
        changed.append("description")
    if model.tags != remote.tags:
        changed.append("tags")
    _copy_fields(model, remote)
    model.save(update_fields=["description", "tags", "aliases", "fingerprint"])
    for alias in sorted(before.keys() | remote.aliases.keys()):
        old_version, now = before.get(alias), remote.aliases.get(alias)
        if old_version != now:
            changed.append(
                f"alias {alias} from {before.get(alias, 'none')} to {remote.aliases.get(alias, 'none')}"
            )
            _check_alias_change(model, alias, old_version, now, read_since=read_since, by=by)
    if changed:
        record(ModelEvent.MODEL_CHANGED, subject=model, by=by, what=", ".join(changed))


def _check_alias_change(
    model: RegisteredModel,
    alias: str,
    old_version: int | None,
    now: int | None,
    *,
    read_since: datetime,
    by: User,
) -> None:
    """Open a finding unless Gatehouse changed the alias, or reports the change elsewhere."""
    environment = find_environment_by_alias(model, alias)
    target_id = get_alias_target_id(environment) if environment else None
    if target_id is not None and model.registry.kind == ALIAS_TARGET_REGISTRY_KIND:
        enqueue_task(POLL_TARGET_TASK, target_id, expires=MESSAGE_TTL_SECONDS)
        return
    if is_moved_by_gatehouse(model, alias, now, read_since=read_since):
        return
    if environment is None and find_foreign_owners(model, alias):
        return  # the owner's project gets the finding
    if old_version is None:
        kind, change = FindingKind.ALIAS_SET, f"was set to version {now}"
    elif now is None:
        kind, change = FindingKind.ALIAS_REMOVED, f"was removed from version {old_version}"
    else:
        kind, change = (
            FindingKind.ALIAS_MOVED,
            f"was moved from version {old_version} to version {now}",
        )
    is_served_in_production = (
        environment and environment.tier == Tier.PRODUCTION and now is not None
    )
    number = (old_version or 0) if now is None else now
    version = ModelVersion.objects.filter(model=model, number=number).first()
    open_model_finding(
        model,
        kind,
        f"Alias {alias} of {model.name} {change} in {model.registry.product.label}, outside Gatehouse.",
        by=by,
        version=version,
        environment=environment,
        severity=Severity.CRITICAL if is_served_in_production else Severity.MEDIUM,
        alias=alias,
        before=old_version,
        after=now,
    )


def _copy_fields(model: RegisteredModel, remote: RemoteModel) -> None:
    model.description, model.tags = remote.description, remote.tags
    model.aliases, model.fingerprint = remote.aliases, remote.fingerprint
