"""Sync status of model registries."""

from collections.abc import Iterator
from typing import Final

from django.urls import reverse

from models_registry.models import Registry, SyncResult
from portal.system.part import Group, How, Part

_HOW: Final = {
    SyncResult.SUCCEEDED: How.GOOD,
    SyncResult.NEVER: How.UNKNOWN,
    SyncResult.ERRORED: How.BAD,
    SyncResult.REFUSED: How.BAD,
}


def _parts() -> Iterator[Part]:
    for registry in Registry.objects.filter(is_active=True).select_related("project", "sync"):
        status = _HOW[SyncResult(registry.sync.result)]
        yield Part(
            name=f"{registry.project.slug}/{registry.name}",
            how=status,
            sentence=registry.sync.sentence or registry.sync.get_result_display(),
            next_step="Gatehouse retries the sync automatically." if status == How.BAD else "",
            url=reverse("models_registry:registry", args=[registry.pk]),
        )


GROUP: Final = Group(
    title="Model registries",
    position=40,
    parts=_parts,
    nothing="No model registries are connected.",
)
