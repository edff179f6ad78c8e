"""Template tags that show deployed state on the pages of lower-level apps."""

from collections.abc import Sequence
from typing import NamedTuple

from django import template

from catalog.models import Environment, Project, User
from deployments.live_state.latest_releases import get_latest_releases
from deployments.live_state.quarantined_environments import (
    QuarantinedEnvironment,
    find_quarantined_environments,
)

register = template.Library()


class EnvironmentSummary(NamedTuple):
    """An environment in a project's promotion path, with its latest release."""

    environment: Environment
    release: str
    findings: int
    is_barred: bool


@register.simple_tag
def ways_through(projects: Sequence[Project]) -> list[tuple[Project, list[EnvironmentSummary]]]:
    """Return each project with its promotion path. The caller has prefetched the environments."""
    environments = [
        environment for project in projects for environment in project.environments.all()
    ]
    newest = get_latest_releases(environment.pk for environment in environments)
    quarantined_ids = {
        quarantined.environment.pk
        for quarantined in find_quarantined_environments(lambda: projects)
    }
    return [
        (
            project,
            [
                EnvironmentSummary(
                    environment, *newest[environment.pk], environment.pk in quarantined_ids
                )
                for environment in project.environments.all()
            ],
        )
        for project in projects
    ]


@register.simple_tag
def barred_for(reader: User) -> list[QuarantinedEnvironment]:
    """Return the environments that run quarantined content, in the projects the user can view."""
    return find_quarantined_environments(lambda: Project.objects.visible_to(reader))
