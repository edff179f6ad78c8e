"""Sync status of model registries."""

from collections.abc import Iterator
from typing import Final

from django.urls import reverse

from models_registry.models import Registry, SyncResult
from portal.system.component import Component, ComponentGroup, ComponentStatus

_STATUS_BY_RESULT: Final = {
    SyncResult.SUCCEEDED: ComponentStatus.GOOD,
    SyncResult.NEVER: ComponentStatus.UNKNOWN,
    SyncResult.ERRORED: ComponentStatus.BAD,
    SyncResult.REFUSED: ComponentStatus.BAD,
}


def _check_registries() -> Iterator[Component]:
    for registry in Registry.objects.filter(is_active=True).select_related("project", "sync"):
        status = _STATUS_BY_RESULT[SyncResult(registry.sync.result)]
        yield Component(
            name=f"{registry.project.slug}/{registry.name}",
            status=status,
            message=registry.sync.sentence or registry.sync.get_result_display(),
            next_step="Gatehouse retries the sync automatically."
            if status == ComponentStatus.BAD
            else "",
            url=reverse("models_registry:registry", args=[registry.pk]),
        )


GROUP: Final = ComponentGroup(
    title="Model registries",
    position=40,
    check=_check_registries,
    empty_message="No model registries are connected.",
)
