"""Merge a record that was entered under a model's registry name into the model's own record."""

from audit.recording.record import record
from catalog.models import User
from models_registry.inventory.audit_events import InventoryEvent
from models_registry.inventory.models import InventoryModel, Lifecycle
from models_registry.inventory.names import MAX_NAME_LENGTH
from models_registry.inventory.tiers import get_highest_tier


def merge_record(
    duplicate: InventoryModel, row: InventoryModel, *, was_renamed: bool, by: User
) -> None:
    """Move the duplicate's content to ``row``. Call from inside an action that has locked both.

    Args:
        was_renamed: whether the model got the duplicate's name by a rename, which earns no approval.
    """
    name, tiers = duplicate.name, [str(row.risk_tier), str(duplicate.risk_tier)]
    _merge_fields(duplicate, row)
    row.save()
    row.dependencies.add(*duplicate.dependencies.exclude(pk=row.pk))
    row.dependents.add(*duplicate.dependents.exclude(pk=row.pk))
    duplicate.dependencies.clear()
    duplicate.dependents.clear()
    validations = duplicate.validations.all()
    if was_renamed or _has_rejection(row):
        # The approvals stay with the duplicate, where they are shown but decide nothing.
        validations = validations.filter(outcome="rejected")
    for rows in (validations, duplicate.conditions, duplicate.findings):
        rows.update(inventory_model=row)
    suffix = f" (record {duplicate.pk})"
    duplicate.name = name[: MAX_NAME_LENGTH - len(suffix)] + suffix
    duplicate.merged_into, duplicate.lifecycle, duplicate.edited_at = row, Lifecycle.RETIRED, None
    duplicate.save()
    for subject in (duplicate, row):
        record(
            InventoryEvent.MERGED,
            subject=subject,
            by=by,
            duplicate=name,
            into=row.name,
            records=[row.pk, duplicate.pk],
            earlier_tiers=tiers,
            risk_tier=str(row.risk_tier),
            lifecycle=str(row.lifecycle),
            owner=getattr(row.owner, "pseudonym", None),
            validator=getattr(row.validator, "pseudonym", None),
        )


def _merge_fields(duplicate: InventoryModel, row: InventoryModel) -> None:
    earlier_tiers = filter(None, (row.lowered_from, duplicate.lowered_from))
    row.risk_tier = get_highest_tier([row.risk_tier, duplicate.risk_tier])
    row.lowered_from = get_highest_tier(earlier_tiers)
    row.lowered_at = row.lowered_at or duplicate.lowered_at
    row.set_risk_tier(row.risk_tier)
    rank = Lifecycle.values.index
    if rank(duplicate.lifecycle) > rank(row.lifecycle):
        row.lifecycle, row.retired_at = duplicate.lifecycle, duplicate.retired_at
    row.owner_id = row.owner_id or duplicate.owner_id
    row.merged_owner_ids += [pk for pk in duplicate.owner_ids if pk not in row.owner_ids]
    validators = (row.validator_id, duplicate.validator_id)
    row.validator_id = next((pk for pk in validators if pk and pk not in row.owner_ids), None)
    row.purpose, row.vendor = row.purpose or duplicate.purpose, row.vendor or duplicate.vendor
    row.edited_at = row.edited_at or duplicate.edited_at


def _has_rejection(row: InventoryModel) -> bool:
    """Return whether the latest validation of any version rejects it."""
    latest: dict[str | None, str] = {}
    for digest, outcome in row.validations.values_list("artifact_version__digest", "outcome"):
        latest.setdefault(digest, outcome)
        if not digest:  # it covers all versions
            break
    return "rejected" in latest.values()
