"""Secrets that more than one project can use."""

from collections import defaultdict
from collections.abc import Iterator
from typing import Final
from urllib.parse import urlencode

from django.urls import reverse

from catalog.secrets.models import SecretBinding
from portal.system.component import Component, ComponentGroup, ComponentStatus


def _find_shared_secrets() -> Iterator[Component]:
    by_name: dict[str, list[SecretBinding]] = defaultdict(list)
    for binding in SecretBinding.objects.active().select_related("project"):
        by_name[binding.name].append(binding)
    for name, bindings in by_name.items():
        if len({row.scope for row in bindings}) == 1 and not bindings[0].all_projects:
            continue
        uses = ", ".join(sorted({f"{row.scope} ({row.destination})" for row in bindings}))
        yield Component(
            name=name,
            status=ComponentStatus.GOOD,
            message=f"Shared by {uses}.",
            next_step="If this is not intended, revoke the binding and rotate the secret.",
            url=f"{reverse('secrets:bindings')}?{urlencode({'name': name})}",
        )


GROUP: Final = ComponentGroup(
    title="Shared secrets",
    position=67,
    check=_find_shared_secrets,
    empty_message="No secret is shared between projects.",
)
