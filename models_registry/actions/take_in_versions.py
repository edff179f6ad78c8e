"""Snapshot new model versions and their runs before MLflow can redact them."""

from collections.abc import Mapping, Sequence

from django.db import transaction

from audit.record import record
from catalog.models import User
from models_registry.audit_events import ModelEvent
from models_registry.clients.port import RunSeen, VersionSeen
from models_registry.leases import leased_sync
from models_registry.models import ModelVersion, RegisteredModel, Registry
from models_registry.queue import nudge_files
from models_registry.returning import link
from models_registry.snapshot import version_row


@transaction.atomic(durable=True)
def take_in_versions(
    registry: Registry,
    seen: Sequence[VersionSeen],
    runs: Mapping[str, RunSeen],
    *,
    holder: str,
    by: User,
) -> int:
    """Import new versions and return the count.

    Queues a job that reads their files. Each becomes an artifact version once its digest is known.

    Raises:
        LeaseLost: Another worker is syncing the registry.
    """
    leased_sync(registry, holder)
    models = _models(registry, seen)
    existing = set(
        ModelVersion.objects.filter(model__in=models.values()).values_list("model_id", "number")
    )
    rows = [
        version_row(model, version, runs.get(version.run_id))
        for version in seen
        if (model := models.get(version.model)) and (model.pk, version.number) not in existing
    ]
    ModelVersion.objects.bulk_create(rows)
    for row in rows:
        record(
            ModelEvent.VERSION_TAKEN_IN,
            subject=row,
            by=by,
            private=_people(row),
            run=row.run_id,
            source=row.source,
            commit=row.git_commit,
            snapshot=row.snapshot_digest,
        )
        link(row, by=by)
    if rows:
        nudge_files(registry.pk)
    return len(rows)


def _models(registry: Registry, versions: Sequence[VersionSeen]) -> dict[str, RegisteredModel]:
    names = {version.model for version in versions}
    rows = RegisteredModel.objects.filter(registry=registry, gone_at=None, name__in=names)
    models = {row.name: row for row in rows}
    for row in models.values():
        row.registry = registry
    return models


def _people(row: ModelVersion) -> dict[str, str]:
    authors = {"trained_by": row.trained_by, "registered_by": row.registered_by}
    return {role: name for role, name in authors.items() if name}
