"""Choose the release that a new train offers for each environment."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from django.db.models import F, Q, Window
from django.db.models.functions import RowNumber

from catalog.models import Environment
from releases.models import ChangeKind, ChangeRequest, Release
from releases.state_history.reader import select_latest_requests
from releases.states import ChangeRequestState

MAX_RELEASES_PER_PROJECT: Final = 10


@dataclass(frozen=True)
class ReleaseChoices:
    """The releases for one environment.

    Attributes:
        releases: the project's recent releases and those with an open request, newest first.
        deployed: the release that was deployed there last.
        open_requests: by release ID, the open promotions that are not in a train.
        suggested: the newest release with an open request; else the newest one that has reached another
            environment of the project but not this one; else the newest.
        elsewhere: by release ID, another environment of the project that runs it.
        in_trains: by release ID, the open promotions that are already in a train.
    """

    releases: list[Release]
    deployed: Release | None
    open_requests: dict[int, ChangeRequest]
    suggested: Release | None
    elsewhere: dict[int, Environment]
    in_trains: dict[int, ChangeRequest] = field(default_factory=dict)

    @property
    def preselected(self) -> Release | None:
        """The suggested release, unless it would skip the project's other environments."""
        release = self.suggested
        is_known = release and release.pk in {*self.open_requests, *self.elsewhere}
        return release if is_known or not self.elsewhere else None


def load_release_choices(environments: Sequence[Environment]) -> dict[int, ReleaseChoices]:
    """Return the choices by environment ID; two queries."""
    project_ids = list({environment.project_id for environment in environments})
    requests = list(map(_Request._make, _load_requests(project_ids)))
    releases = _load_releases(project_ids, [row.release for row in requests])
    by_id = {release.pk: release for release in releases}
    recent: dict[int, list[Release]] = defaultdict(list)
    for release in releases:
        if len(recent[release.project_id]) < MAX_RELEASES_PER_PROJECT:
            recent[release.project_id].append(release)
    deployed: dict[int, dict[Environment, Release]] = defaultdict(dict)
    waiting: dict[int, dict[int, ChangeRequest]] = defaultdict(dict)
    in_trains: dict[int, dict[int, ChangeRequest]] = defaultdict(dict)
    for row in requests:
        release = by_id[row.release]
        if row.state == ChangeRequestState.DEPLOYED:
            place = Environment(pk=row.environment, name=row.name, position=row.position)
            deployed[release.project_id][place] = release
        else:
            group = in_trains if row.train_member else waiting
            request = ChangeRequest(number=row.number, state=row.state, release=release)
            group[row.environment][release.pk] = request
    return {
        environment.pk: _build_choices(
            environment,
            recent[environment.project_id],
            deployed[environment.project_id],
            waiting[environment.pk],
            in_trains[environment.pk],
        )
        for environment in environments
    }


class _Request(NamedTuple):
    number: int
    state: str
    release: int
    train_member: int | None
    environment: int
    name: str
    position: int


def _load_requests(projects: list[int]) -> list[Any]:
    """Return the running request of each environment, and the open promotions."""
    requests = ChangeRequest.objects.filter(project__in=projects)
    columns = (*_Request._fields[:-2], "environment__name", "environment__position")
    promotions = requests.open().filter(kind=ChangeKind.PROMOTION).order_by().values_list(*columns)
    running = requests.filter(pk__in=select_latest_requests(projects)).order_by()
    return list(promotions.union(running.values_list(*columns), all=True).order_by())


def _load_releases(projects: list[int], ids: list[int]) -> list[Release]:
    """Return the recent releases of the projects and those with the IDs, newest first."""
    rank = Window(RowNumber(), partition_by=F("project"), order_by="-id")
    ranked = Release.objects.filter(project__in=projects).annotate(rank=rank).values("pk")
    wanted = ranked.filter(Q(rank__lte=MAX_RELEASES_PER_PROJECT) | Q(pk__in=ids))
    return list(Release.objects.filter(pk__in=wanted).defer("notes").order_by("-pk"))


def _build_choices(
    environment: Environment,
    recent: list[Release],
    deployed: dict[Environment, Release],
    waiting: dict[int, ChangeRequest],
    in_trains: dict[int, ChangeRequest],
) -> ReleaseChoices:
    current = deployed.get(environment)
    requested = [request.release for request in waiting.values()]
    ahead = [release for release in deployed.values() if not current or release.pk > current.pk]
    suggested = max(requested or ahead or recent, key=lambda release: release.pk, default=None)
    releases = sorted({*recent, *requested, *ahead}, key=lambda release: -release.pk)
    others = sorted(deployed.keys() - {environment}, key=lambda other: other.position)
    elsewhere = {deployed[other].pk: other for other in others}
    return ReleaseChoices(releases, current, waiting, suggested, elsewhere, in_trains)
