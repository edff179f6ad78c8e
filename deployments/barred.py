"""Where something runs that was found to be bad."""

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
    """An environment, and the bars on what runs there."""

    environment: Environment
    """With its project."""
    bars: Sequence[BarOn]


def barred_in(places: Iterable[tuple[Environment, Now]]) -> dict[int, list[BarOn]]:
    """Return, by environment, the bars on what runs there; one query if there are any."""
    listed = list(places)
    digests = {digest for _, now in listed for digest in now.barred}
    bars = list(Bar.objects.standing().filter(digest__in=digests).order_by("pk")) if digests else []
    return {
        environment.pk: [
            BarOn(_name_in(now, bar.digest), bar, environment.project_id)
            for bar in bars
            if bar.digest in now.barred
            and (bar.everywhere or bar.project_id == environment.project_id)
        ]
        for environment, now in listed
    }


def barred_places(
    projects: "Callable[[], QuerySet[Project] | Sequence[Project]]",
) -> list[BarredPlace]:
    """Return where something barred runs in the projects.

    One query where nothing is barred: then nobody asks for them.
    """
    digests = set(Bar.objects.standing().values_list("digest", flat=True))
    if not digests:
        return []
    content = Q(content_digest__in=digests) | Q(artifact_versions__digest__in=digests)
    tried = Deployment.objects.filter(
        change_request__release__in=Release.objects.filter(content).values("pk")
    )
    environments = (
        Environment.objects.filter(project__in=projects(), pk__in=tried.values("environment"))
        .select_related("project")
        .order_by("project__slug", "-position")
    )
    places = what_runs(environments)
    barred = barred_in(places)
    return [
        BarredPlace(environment, barred[environment.pk])
        for environment, _ in places
        if barred[environment.pk]
    ]


def _name_in(now: Now, digest: str) -> str:
    names = {each.digest: f"{each.artifact} {each.version}" for each in now.runs}
    return names.get(digest, f"Release {now.release}")
