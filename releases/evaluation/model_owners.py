"""The owners of a model count as involved when someone waives a gate on its validation."""

from collections.abc import Iterable

from models_registry.inventory.tiers import find_records
from releases.approvals.duties.involvement import ChangeInvolvement
from releases.rules.gates.gate_finding import GateFinding


def include_model_owners(
    involvement: ChangeInvolvement, findings: Iterable[GateFinding]
) -> ChangeInvolvement:
    """Add the owners of models whose validation the gate reads. They cannot validate them either."""
    versions = [row.item.artifact_version for row in findings if row.reads_validation and row.item]
    records = find_records(versions) if versions else {}
    owners = [pk for rows in records.values() for record in rows for pk in record.owner_ids]
    return involvement.including(owners, "own the model whose validation it requires")
