"""Production environments that a single user can reconfigure."""

from collections.abc import Iterator
from typing import Final

from django.urls import reverse

from catalog.models import Environment
from portal.system.part import Group, How, Part


def _parts() -> Iterator[Part]:
    for environment in Environment.objects.unprotected_production().select_related("project"):
        slug = environment.project.slug
        yield Part(
            name=f"{slug}/{environment.name}",
            how=How.NOTICE,
            sentence="A single user can change this environment's policy, deployment target or approvers.",
            next_step="Turn on protection in the environment's settings.",
            url=reverse("catalog:environment-settings", args=[slug, environment.name]),
        )


GROUP: Final = Group(
    title="Unprotected production environments",
    position=68,
    parts=_parts,
    nothing="Every production environment is protected.",
)
