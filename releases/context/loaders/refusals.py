"""Commits that were rejected in an environment or quarantined, under whatever digest they return."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from datetime import datetime
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple

from django.db.models import F, Q, QuerySet

from catalog.models import ArtifactVersion, Bar
from common.db.compiled_query import compiled_query, compiled_values
from releases.contents.earlier_requests import EarlierRequest
from releases.models import ReleaseItem
from releases.states import ChangeRequestState

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class Refusal(NamedTuple):
    """Another build that was refused, and a commit of it that the change includes."""

    version: ArtifactVersion
    commit: str
    at: datetime
    rejected_in: int | None
    """The request's number; None for a quarantine."""
    builds: Sequence[EarlierRequest] = ()
    """The requests for any build of the version's own commit."""


def load_refusals(context: "ChangeContext") -> list[Refusal]:
    """Leave out the requested digests, which have their own rules, and a rollback's approved versions."""
    approved = context.past.get_accepted(context.changed if context.restored else ())
    built = {version.commit for version in context.changed if version not in approved}
    commits = {*context.history.commits, *built} - {""}
    if not built or not commits:
        return []
    digests = {version.digest for version in context.changed}
    refusals = [
        row
        for row in (*_find_rejections(context, commits), *_find_quarantines(context, commits))
        if row.version.digest not in digests
    ]
    builds = find_builds([row.version for row in refusals])
    context.past.requests.of(chain(*builds.values()))
    return [
        row._replace(builds=context.past.requests.of(builds.get(row.version, ())))
        for row in refusals
    ]


def find_builds(
    versions: Sequence[ArtifactVersion],
) -> dict[ArtifactVersion, list[ArtifactVersion]]:
    """Return the builds of each version's commit. A rerun of a pipeline rarely has the same digest."""
    if not (built := [row for row in versions if row.commit]):
        return {}
    by_commit = defaultdict(list)
    for row in _load_builds([row.artifact_id for row in built], [row.commit for row in built]):
        by_commit[row.artifact_id, row.commit].append(row)
    return {row: by_commit[row.artifact_id, row.commit] for row in built}


def _find_rejections(context: "ChangeContext", commits: Collection[str]) -> Iterator[Refusal]:
    versions = _load_rejected_builds(context.environment.pk, sorted(commits))
    for row in context.past.requests.of(versions):
        if row.version and row.was_rejected():
            refused = (row.version.commit, *(row.rejected_commits or ()))
            if commit := next((pk for pk in refused if pk in commits), ""):
                yield Refusal(row.version, commit, row.state_since, row.number)


def _find_quarantines(context: "ChangeContext", commits: Collection[str]) -> Iterator[Refusal]:
    """Removed ones count too: only the removal's effect on that digest is reviewed."""
    times: dict[str, datetime] = dict(_load_quarantine_times(context.project.pk))
    if not times:
        return
    items = ReleaseItem.objects.filter(release__content_digest__in=times)
    for digest, release in items.values_list("artifact_version__digest", "release__content_digest"):
        times[digest] = max(times[release], times.get(digest, times[release]))
    builds = ArtifactVersion.objects.filter(artifact__project=context.project, digest__in=times)
    for row in builds.select_related("artifact").annotate(listed=F("commit_list__commits")):
        added = (
            entry["id"]
            for entry in vars(row)["listed"] or ()
            if entry["id"] in context.history.commits
        )
        if commit := row.commit if row.commit in commits else next(added, ""):
            yield Refusal(row, commit, times[row.digest], None)


@compiled_query("artifact")
def _load_builds(artifacts: list[int], commits: list[str]) -> QuerySet[ArtifactVersion]:
    return ArtifactVersion.objects.filter(artifact__in=artifacts, commit__in=commits)


@compiled_query("artifact")
def _load_rejected_builds(environment_id: int, commits: list[str]) -> QuerySet[ArtifactVersion]:
    return ArtifactVersion.objects.filter(
        Q(commit__in=commits) | Q(releases__change_requests__rejected_commits__overlap=commits),
        releases__change_requests__environment=environment_id,
        releases__change_requests__state=ChangeRequestState.REJECTED,
    )


@compiled_values
def _load_quarantine_times(project_id: int) -> QuerySet[Bar, Any]:
    quarantines = Bar.objects.applying_to(project_id).order_by("barred_at")
    return quarantines.values_list("digest", "barred_at")
