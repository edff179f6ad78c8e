"""Commits that were rejected in an environment or quarantined, under whatever digest they return."""

from collections.abc import Collection, Iterator, Sequence
from datetime import datetime
from typing import NamedTuple

from django.db.models import F, Func, JSONField, Q, QuerySet, Value

from catalog.models import ArtifactVersion, Bar
from releases.contents.claims import get_approved_items
from releases.history.outcomes import is_running
from releases.models import ChangeRequest, ReleaseItem
from releases.states import ChangeRequestState


class _Refusal(NamedTuple):
    version: ArtifactVersion
    at: datetime
    description: str


def find_refused_commits(
    change_request: ChangeRequest, changed: Sequence[ArtifactVersion], added: Collection[str]
) -> Iterator[str]:
    """Yield a message for each such commit that has not been approved in the environment since.

    Args:
        changed: the versions that would be deployed. Their own digests have their own rules.
        added: the commits that they add.
    """
    commits = {*added, *(version.commit for version in changed)} - {""}
    if not changed or not commits:
        return
    builds = _select_builds(change_request.project_id, commits, added).exclude(
        digest__in=[version.digest for version in changed]
    )
    refusals = [
        *_find_rejections(change_request, builds),
        *_find_quarantines(change_request, builds),
    ]
    if not refusals:
        return
    heads = {refusal.version.commit for refusal in refusals} - {""}
    approvals = (
        get_approved_items(change_request.environment_id)
        .filter(artifact_version__commit__in=heads)
        .values_list(
            "artifact_version__artifact",
            "artifact_version__commit",
            "release__change_requests__deployed_at",
        )
    )
    for version, at, description in refusals:
        source = (version.artifact_id, version.commit)
        # An unchanged item is part of every approved release, which says nothing about its commit.
        is_added = version.commit in added
        if not (is_added and any(row[:2] == source and (row[2] or at) > at for row in approvals)):
            listed = vars(version)["listed"] or ()
            commit = next(pk for pk in (version.commit, *listed) if pk in commits)
            yield f"It includes commit {commit[:8]} of {version}, which was {description}."


def _select_builds(
    project_id: int, commits: Collection[str], added: Collection[str]
) -> QuerySet[ArtifactVersion]:
    ids = Func(
        "commit_list__commits",
        Value("$[*].id"),
        function="jsonb_path_query_array",
        output_field=JSONField(),
    )
    return (
        ArtifactVersion.objects.filter(artifact__project=project_id)
        .annotate(listed=ids)
        .filter(Q(commit__in=commits) | Q(listed__has_any_keys=list(added)))
        .select_related("artifact")
    )


def _find_rejections(
    change_request: ChangeRequest, builds: QuerySet[ArtifactVersion]
) -> Iterator[_Refusal]:
    rows = builds.filter(
        releases__change_requests__environment=change_request.environment_id,
        releases__change_requests__state=ChangeRequestState.REJECTED,
    ).annotate(
        number=F("releases__change_requests"),
        at=F("releases__change_requests__state_since"),
        running=F("releases__change_requests__running"),
    )
    for row in rows:
        if not is_running(row, row.running):
            yield _Refusal(row, row.at, f"rejected in CR-{row.number}")


def _find_quarantines(
    change_request: ChangeRequest, builds: QuerySet[ArtifactVersion]
) -> Iterator[_Refusal]:
    """Removed ones count too: only the removal's effect on that digest is reviewed."""
    quarantines = Bar.objects.applying_to(change_request.project_id).order_by("barred_at")
    times = dict(quarantines.values_list("digest", "barred_at"))
    if not times:
        return
    items = ReleaseItem.objects.filter(release__content_digest__in=times)
    for digest, release in items.values_list("artifact_version__digest", "release__content_digest"):
        times[digest] = max(times[release], times.get(digest, times[release]))
    for row in builds.filter(digest__in=times):
        yield _Refusal(row, times[row.digest], "quarantined")
