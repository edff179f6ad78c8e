"""Find environments that run quarantined content."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, OuterRef, Q, QuerySet

from catalog.models import Bar, Environment, Project
from common.db.compiled_query import compiled_values
from deployments.live_state.deployed_state import DeployedState
from deployments.live_state.deployed_versions import get_deployed_states
from deployments.models import Deployment
from releases.models import Release
from releases.quarantine.lookup import QuarantineMatch


@dataclass(frozen=True)
class QuarantinedEnvironment:
    """An environment and the quarantines that apply to its deployed content."""

    environment: Environment
    """Loaded with its project."""
    bars: Sequence[QuarantineMatch]


def get_quarantines_by_environment(
    states: Iterable[tuple[Environment, DeployedState]],
) -> dict[int, list[QuarantineMatch]]:
    """Return the active quarantines by environment ID. Runs at most one query."""
    environment_states = list(states)
    digests = {digest for _, state in environment_states for digest in state.barred}
    if not digests:
        return {environment.pk: [] for environment, _ in environment_states}
    projects = Project.objects.filter(
        Exists(Bar.objects.applying_to(OuterRef("pk")).filter(pk=OuterRef(OuterRef("pk")))),
        pk__in={environment.project_id for environment, _ in environment_states},
    )
    quarantines = list(
        Bar.objects.active()
        .filter(digest__in=digests)
        .annotate(projects=ArraySubquery(projects.values("pk")))
        .order_by("pk")
    )
    scopes = {row.pk: row.projects for row in quarantines}
    return {
        environment.pk: [
            QuarantineMatch(
                _get_content_name(state, quarantine.digest), quarantine, environment.project_id
            )
            for quarantine in quarantines
            if quarantine.digest in state.barred and environment.project_id in scopes[quarantine.pk]
        ]
        for environment, state in environment_states
    }


def find_quarantined_environments(
    projects: Callable[[], QuerySet[Project] | Sequence[Project]],
) -> list[QuarantinedEnvironment]:
    """Return the projects' environments that run quarantined content.

    If nothing is quarantined, this runs one query and does not call ``projects``.
    """
    digests = {digest for (digest,) in _load_quarantined_digests()}
    if not digests:
        return []
    content = Q(content_digest__in=digests) | Q(artifact_versions__digest__in=digests)
    content |= Q(base__content_digest__in=digests)
    deployments = Deployment.objects.filter(
        change_request__release__in=Release.objects.filter(content).values("pk")
    )
    environments = (
        Environment.objects.filter(project__in=projects(), pk__in=deployments.values("environment"))
        .select_related("project")
        .order_by("project__slug", "-position")
    )
    states = get_deployed_states(environments)
    quarantines = get_quarantines_by_environment(states)
    return [
        QuarantinedEnvironment(environment, quarantines[environment.pk])
        for environment, _ in states
        if quarantines[environment.pk]
    ]


@compiled_values
def _load_quarantined_digests() -> QuerySet[Bar, tuple[str]]:
    return Bar.objects.active().order_by().values_list("digest")


def _get_content_name(state: DeployedState, digest: str) -> str:
    names = {version.digest: f"{version.display_name} {version.version}" for version in state.runs}
    return names.get(digest, f"Release {state.release}")
