"""Commits that were rejected in an environment or quarantined, under whatever digest they return."""

from collections.abc import Collection, Iterator, Sequence
from datetime import datetime
from typing import NamedTuple

from django.db.models import F, Q, QuerySet

from catalog.models import ArtifactVersion, Bar
from releases.contents.claims import find_approved_versions, get_approved_items
from releases.contents.version_changes import VersionChange
from releases.history.outcomes import is_running
from releases.models import ChangeRequest, ReleaseItem
from releases.states import ChangeRequestState


class _Refusal(NamedTuple):
    version: ArtifactVersion
    commits: Sequence[str]
    at: datetime
    description: str


def find_refused_commits(
    change_request: ChangeRequest,
    steps: Sequence[VersionChange],
    added: Collection[str],
    *,
    is_rollback: bool,
) -> list[str]:
    """Return a message for each refusal whose commit has not been approved in the environment since.

    Refusals of the requested digests have their own rules. A rollback may return to approved versions.

    Args:
        added: the commits that the change adds.
    """
    changed = [step.to for step in steps if step.changes_content]
    approved = find_approved_versions(change_request.environment_id, changed if is_rollback else ())
    built = {version.commit for version in changed if version.pk not in approved}
    commits = {*added, *built} - {""}
    if not built or not commits:
        return []
    builds = (
        ArtifactVersion.objects.filter(artifact__project=change_request.project_id)
        .exclude(digest__in=[version.digest for version in changed])
        .select_related("artifact")
    )
    refusals = [
        *_find_rejections(change_request, builds, commits),
        *_find_quarantines(change_request, builds, commits, added),
    ]
    approvals = (
        get_approved_items(change_request.environment_id)
        .filter(artifact_version__commit__in={row.version.commit for row in refusals})
        .values_list(
            "artifact_version__artifact",
            "artifact_version__commit",
            "release__change_requests__deployed_at",
        )
    )
    messages: dict[tuple[str, str], str] = {}
    for version, refused, at, description in refusals:
        # An unchanged item is part of every approved release, which says nothing about its commit.
        if version.commit not in added or not any(
            row[:2] == (version.artifact_id, version.commit) and (row[2] or at) > at
            for row in approvals
        ):
            commit = next(pk for pk in (version.commit, *refused) if pk in commits)
            messages[commit, description] = (
                f"It includes commit {commit[:8]}, which was {description}."
            )
    return list(messages.values())


def _find_rejections(
    change_request: ChangeRequest, builds: QuerySet[ArtifactVersion], commits: Collection[str]
) -> Iterator[_Refusal]:
    rows = builds.filter(
        Q(commit__in=commits)
        | Q(releases__change_requests__rejected_commits__overlap=list(commits)),
        releases__change_requests__environment=change_request.environment_id,
        releases__change_requests__state=ChangeRequestState.REJECTED,
    ).annotate(
        number=F("releases__change_requests"),
        refused=F("releases__change_requests__rejected_commits"),
        at=F("releases__change_requests__state_since"),
        running=F("releases__change_requests__running"),
    )
    for row in rows:
        if not is_running(row, row.running):
            yield _Refusal(row, row.refused or (), row.at, f"rejected in CR-{row.number}")


def _find_quarantines(
    change_request: ChangeRequest,
    builds: QuerySet[ArtifactVersion],
    commits: Collection[str],
    added: Collection[str],
) -> Iterator[_Refusal]:
    """Removed ones count too: only the removal's effect on that digest is reviewed."""
    quarantines = Bar.objects.applying_to(change_request.project_id).order_by("barred_at")
    times = dict(quarantines.values_list("digest", "barred_at"))
    if not times:
        return
    items = ReleaseItem.objects.filter(release__content_digest__in=times)
    for digest, release in items.values_list("artifact_version__digest", "release__content_digest"):
        times[digest] = max(times[release], times.get(digest, times[release]))
    for row in builds.filter(digest__in=times).annotate(listed=F("commit_list__commits")):
        refused = [commit["id"] for commit in row.listed or () if commit["id"] in added]
        if refused or row.commit in commits:
            yield _Refusal(row, refused, times[row.digest], f"quarantined with {row}")
