"""Update imported model versions that changed in the registry."""

from collections.abc import Sequence

from django.db import transaction

from audit.recording.record import record
from catalog.models import Bar, Tier, User
from common.governance import Safeguard, governed
from models_registry.audit_events import ModelEvent
from models_registry.clients.base import RemoteVersion
from models_registry.models import AliasOrder, FindingKind, ModelVersion, Registry
from models_registry.retraining.version_linking import get_retraining_tag, link_retraining_request
from models_registry.sync.findings import open_model_finding, open_stage_finding
from models_registry.sync.leases import lock_leased_sync
from models_registry.sync.prompts.edits import record_prompt_edit
from models_registry.sync.snapshot import update_live_fields
from models_registry.sync.status_tags import check_status_tags, without_status_tags


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def update_versions(
    registry: Registry, seen: Sequence[RemoteVersion], *, holder: str, by: User
) -> None:
    """Audit changes to the versions. A changed stage or source also opens a finding.

    Raises:
        LeaseLost: Another worker is syncing the registry.
    """
    lock_leased_sync(registry, holder)
    rows = ModelVersion.objects.filter(
        model__registry=registry,
        model__gone_at=None,
        model__name__in={version.model for version in seen},
        number__in={version.number for version in seen},
    ).select_related("model__artifact")
    existing = {(row.model.name, row.number): row for row in rows}
    for version in seen:
        row = existing.get((version.model, version.number))
        if row is not None and (row.fingerprint != version.fingerprint or row.gone_at):
            row.model.registry = registry
            _update_version(row, version, by=by)


def _update_version(row: ModelVersion, remote: RemoteVersion, *, by: User) -> None:
    changed = [
        label
        for label, before, after in (
            ("description", row.description, remote.description),
            ("tags", without_status_tags(row.tags), without_status_tags(remote.tags)),
            ("status", row.status, remote.status),
        )
        if before != after
    ]
    if row.gone_at is not None:
        changed.append("restored")
        row.gone_at = None
    if row.stage != remote.stage:
        changed.append(f"stage from {row.stage or 'none'} to {remote.stage or 'none'}")
        _report_stage_change(row, remote, by=by)
    if (row.source, row.run_id) != (remote.source, remote.run_id):
        changed.append("source")
        _report_source_change(row, remote, by=by)
    previous_tag = get_retraining_tag(row)
    previous_tags = row.tags
    update_live_fields(row, remote)
    check_status_tags(row, remote.tags, previous_tags)
    row.save(update_fields=["status", "stage", "description", "tags", "fingerprint", "gone_at"])
    if changed:
        record(ModelEvent.VERSION_CHANGED, subject=row, by=by, what=", ".join(changed))
    if row.model.is_prompt:
        record_prompt_edit(row, remote, by=by)
    if get_retraining_tag(row) != previous_tag:
        link_retraining_request(row, by=by)


def _report_stage_change(row: ModelVersion, remote: RemoteVersion, *, by: User) -> None:
    approved = row.model.registry.product.approved_stage
    if approved and row.stage == approved:
        project = row.model.registry.project_id
        if Bar.objects.active().for_digests([row.digest], project).exists():
            return  # Gatehouse asks for this change
    if approved and remote.stage == approved:
        orders = AliasOrder.objects.filter(version=row, environment__tier=Tier.PRODUCTION)
        if orders.exists():
            return  # Gatehouse deployed it to production, and writes this status itself
    open_stage_finding(row, row.stage, remote.stage, by=by)


def _report_source_change(row: ModelVersion, remote: RemoteVersion, *, by: User) -> None:
    open_model_finding(
        row.model,
        FindingKind.VERSION_CHANGED,
        f"The source of {row} changed in {row.model.registry.product.label} after import. "
        "Gatehouse keeps the original source.",
        by=by,
        version=row,
        before=f"{row.source} (run {row.run_id or 'none'})",
        after=f"{remote.source} (run {remote.run_id or 'none'})",
    )
