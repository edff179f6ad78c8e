"""Find environments that run quarantined content."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from django.db.models import Q, QuerySet

from catalog.models import Bar, Environment, Project
from deployments.models import Deployment
from deployments.running import Now, what_runs
from releases.bars import BarOn
from releases.models import Release


@dataclass(frozen=True)
class BarredPlace:
    """An environment and the quarantines that apply to its deployed content."""

    environment: Environment
    """Loaded with its project."""
    bars: Sequence[BarOn]


def barred_in(states: Iterable[tuple[Environment, Now]]) -> dict[int, list[BarOn]]:
    """Return the active quarantines by environment ID. Runs at most one query."""
    environment_states = list(states)
    digests = {digest for _, state in environment_states for digest in state.barred}
    quarantines = (
        list(Bar.objects.standing().filter(digest__in=digests).order_by("pk")) if digests else []
    )
    return {
        environment.pk: [
            BarOn(_name_in(state, quarantine.digest), quarantine, environment.project_id)
            for quarantine in quarantines
            if quarantine.digest in state.barred
            and (quarantine.everywhere or quarantine.project_id == environment.project_id)
        ]
        for environment, state in environment_states
    }


def barred_places(
    projects: "Callable[[], QuerySet[Project] | Sequence[Project]]",
) -> list[BarredPlace]:
    """Return the projects' environments that run quarantined content.

    If nothing is quarantined, this runs one query and does not call ``projects``.
    """
    digests = set(Bar.objects.standing().values_list("digest", flat=True))
    if not digests:
        return []
    content = Q(content_digest__in=digests) | Q(artifact_versions__digest__in=digests)
    deployments = Deployment.objects.filter(
        change_request__release__in=Release.objects.filter(content).values("pk")
    )
    environments = (
        Environment.objects.filter(project__in=projects(), pk__in=deployments.values("environment"))
        .select_related("project")
        .order_by("project__slug", "-position")
    )
    states = what_runs(environments)
    quarantines = barred_in(states)
    return [
        BarredPlace(environment, quarantines[environment.pk])
        for environment, _ in states
        if quarantines[environment.pk]
    ]


def _name_in(state: Now, digest: str) -> str:
    names = {version.digest: f"{version.artifact} {version.version}" for version in state.runs}
    return names.get(digest, f"Release {state.release}")
