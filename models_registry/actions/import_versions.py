"""Snapshot new model versions and their runs before MLflow can redact them."""

from collections.abc import Mapping, Sequence

from django.db import transaction

from audit.recording.record import record
from catalog.models import User
from common.governance import Safeguard, governed
from models_registry.audit_events import ModelEvent
from models_registry.clients.base import RemoteRun, RemoteVersion
from models_registry.models import ModelVersion, RegisteredModel, Registry
from models_registry.models.finding import PRODUCTION_STAGE
from models_registry.retraining.version_linking import link_retraining_request
from models_registry.sync.findings import open_stage_finding
from models_registry.sync.leases import lock_leased_sync
from models_registry.sync.prompts.importing import complete_prompt_import
from models_registry.sync.queue import enqueue_file_scan
from models_registry.sync.snapshot import build_model_version
from models_registry.sync.status_tags import check_status_tags


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def import_versions(
    registry: Registry,
    seen: Sequence[RemoteVersion],
    runs: Mapping[str, RemoteRun],
    *,
    holder: str,
    by: User,
) -> int:
    """Import new versions and return the count.

    Queues a job that reads their files. Each becomes an artifact version once its digest is known.

    Raises:
        LeaseLost: Another worker is syncing the registry.
    """
    lock_leased_sync(registry, holder)
    models = _get_models_by_name(registry, seen)
    existing = set(
        ModelVersion.objects.filter(model__in=models.values()).values_list("model_id", "number")
    )
    rows = [
        build_model_version(model, version, runs.get(version.run_id))
        for version in seen
        if (model := models.get(version.model)) and (model.pk, version.number) not in existing
    ]
    ModelVersion.objects.bulk_create(rows)
    tags = {(version.model, version.number): version.tags for version in seen}
    for row in rows:
        record(
            ModelEvent.VERSION_TAKEN_IN,
            subject=row,
            by=by,
            private=_get_authors(row),
            run=row.run_id,
            source=row.source,
            commit=row.git_commit,
            snapshot=row.snapshot_digest,
        )
        if row.model.is_prompt:
            complete_prompt_import(row, tags[row.model.name, row.number], by=by)
        is_new = row.registered_at is not None and row.registered_at > registry.created_at
        if is_new and row.stage == PRODUCTION_STAGE:  # registered and promoted between two syncs
            open_stage_finding(row, "", row.stage, by=by)
        link_retraining_request(row, by=by)
        check_status_tags(row, tags[row.model.name, row.number], {})
    if rows:
        enqueue_file_scan(registry.pk)
    return len(rows)


def _get_models_by_name(
    registry: Registry, versions: Sequence[RemoteVersion]
) -> dict[str, RegisteredModel]:
    names = {version.model for version in versions}
    rows = RegisteredModel.objects.filter(registry=registry, gone_at=None, name__in=names)
    models = {row.name: row for row in rows.select_related("artifact")}
    for row in models.values():
        row.registry = registry
    return models


def _get_authors(row: ModelVersion) -> dict[str, str]:
    authors = {
        "trained_by": row.trained_by,
        "run_started_by": row.run_started_by,
        "registered_by": row.registered_by,
    }
    return {role: name for role, name in authors.items() if name}
