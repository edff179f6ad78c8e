"""Decide which versions a sync must request one by one, because searches return no tags."""

from collections.abc import Collection

from models_registry.clients.base import RemoteVersion
from models_registry.clients.per_model import to_remote_version
from models_registry.models import ModelVersion, RegisteredModel, Registry

_COMPARED_FIELDS = ("registered_at", "status", "description", "source", "run_id")


def find_unchanged_versions(
    registry: Registry, name: str, listed: Collection[RemoteVersion], in_use: Collection[int]
) -> dict[int, RemoteVersion]:
    """Return the listed versions whose stored tags are good enough, by number.

    That excludes the newest version, those with an alias, and those that Gatehouse has tagged since.

    Args:
        in_use: The IDs of the artifact versions that are requested or deployed.
    """
    model = RegisteredModel.objects.filter(registry=registry, name=name, gone_at=None).first()
    if model is None or not listed:
        return {}
    by_number = {version.number: version for version in listed}
    rows = (
        ModelVersion.objects.filter(model=model, gone_at=None)
        .exclude(number__in=[max(by_number), *model.aliases.values()])
        .exclude(artifact_version__in=in_use)
        .exclude(fingerprint="")
        .only("number", "stage", "tags", "fingerprint", *_COMPARED_FIELDS)
    )
    return {
        row.number: to_remote_version(name, row)
        for row in rows
        if row.number in by_number and _is_unchanged(row, by_number[row.number])
    }


def _is_unchanged(row: ModelVersion, listed: RemoteVersion) -> bool:
    current = (listed.created_at, listed.status, listed.description, listed.source, listed.run_id)
    return current == tuple(getattr(row, field) for field in _COMPARED_FIELDS)
