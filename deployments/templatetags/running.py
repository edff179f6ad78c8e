"""Template tags that show deployed state on the pages of lower-level apps."""

from collections.abc import Sequence
from typing import NamedTuple

from django import template

from catalog.models import Environment, Project, User
from deployments.barred import BarredPlace, barred_places
from deployments.running import newest_in

register = template.Library()


class Stop(NamedTuple):
    """An environment in a project's promotion path, with its latest release."""

    environment: Environment
    release: str
    findings: int
    is_barred: bool


@register.simple_tag
def ways_through(projects: Sequence[Project]) -> list[tuple[Project, list[Stop]]]:
    """Return each project with its promotion path. The caller has prefetched the environments."""
    environments = [
        environment for project in projects for environment in project.environments.all()
    ]
    newest = newest_in(environment.pk for environment in environments)
    quarantined_ids = {
        quarantined.environment.pk for quarantined in barred_places(lambda: projects)
    }
    return [
        (
            project,
            [
                Stop(environment, *newest[environment.pk], environment.pk in quarantined_ids)
                for environment in project.environments.all()
            ],
        )
        for project in projects
    ]


@register.simple_tag
def barred_for(reader: User) -> list[BarredPlace]:
    """Return the environments that run quarantined content, in the projects the user can view."""
    return barred_places(lambda: Project.objects.visible_to(reader))
