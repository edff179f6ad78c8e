"""Commits that were rejected, rolled back or quarantined, under whatever digest they return."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from datetime import datetime
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple

from django.db.models import F, Q, QuerySet

from catalog.models import ArtifactVersion, Bar
from common.db.compiled_query import compiled_query, compiled_values
from releases.contents.earlier_requests import EarlierRequest
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.request_commits import AddedCommits
from releases.models import ChangeKind, ChangeRequest, ReleaseItem
from releases.models.change_request import IS_FULLY_DEPLOYED
from releases.states import ChangeRequestState

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class Refusal(NamedTuple):
    """Another build that was refused, and a commit of it that the change includes."""

    version: ArtifactVersion
    commit: str
    at: datetime
    number: int | None
    """The request's number; None for a quarantine."""
    builds: Sequence[EarlierRequest] = ()
    """The requests for any build of the version's own commit."""
    is_rolled_back: bool = False
    """Also if its deployment was stopped."""


def find_incoming_commits(context: "ChangeContext") -> set[str]:
    """Return the commits that the release adds or rebuilds, without a rollback's approved versions."""
    changed = [step.to for step in context.steps if step.changes_content_or_commit]
    approved = context.past.get_accepted(changed if context.restored else ())
    built = {version.commit for version in changed if version not in approved}
    if not built:
        return set()
    return {*context.release_history.commits, *built} - {"", *_find_accepted_training(context)}


def load_refusals(context: "ChangeContext") -> list[Refusal]:
    """Leave out the requested digests, which have their own rules."""
    if not (commits := find_incoming_commits(context)):
        return []
    digests = {version.digest for version in context.changed}
    refusals = [
        row
        for row in (*_find_in_requests(context, commits), *_find_quarantines(context, commits))
        if row.version.digest not in digests
        or (row.is_rolled_back and context.kind == ChangeKind.EMERGENCY)
    ]
    builds = find_builds([row.version for row in refusals])
    context.past.requests.of(chain(*builds.values()))
    return [
        row._replace(builds=context.past.requests.of(builds.get(row.version, ())))
        for row in refusals
    ]


def _find_accepted_training(context: "ChangeContext") -> set[str]:
    """Return the commits that trained the deployed models, unless the change also ships them as code."""
    trained = {
        row.version.commit
        for step in context.steps
        for row in step.present
        if step.changes_content and step.to.artifact.kind in NON_CUMULATIVE_KINDS and row.is_certain
    }
    code = [
        step.to.commit
        for step in context.steps
        if step.changes_content_or_commit and step.to.artifact.kind not in NON_CUMULATIVE_KINDS
    ]
    return (
        trained - {*code, *(row.id for row in context.reported_commits.new)}
        if trained and code
        else trained
    )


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


def _find_in_requests(context: "ChangeContext", commits: Collection[str]) -> Iterator[Refusal]:
    if not context.past.disputes.has_refused_requests:
        return
    scripts = list_script_commits(context)
    added = dict(_load_refused_requests(context.environment.pk, sorted({*commits, *scripts})))
    versions = ArtifactVersion.objects.filter(releases__change_requests__in=added)
    rows = context.past.requests.of(versions.select_related("artifact"))
    with_content = {row.number for row in rows if row.was_rejected()}
    for row in rows:
        if row.version is None or row.number not in added:
            continue
        is_rolled_back = row.state != ChangeRequestState.REJECTED
        if is_rolled_back:
            returning = get_artifact_commits(context, row.version) | scripts
            refused = [pk for pk in (row.version.commit, *added[row.number]) if pk in returning]
        elif row.was_rejected():
            refused = [row.version.commit, *(row.rejected_commits or ())]
        else:  # the request may have had only new commits
            refused = [] if row.number in with_content else list(row.rejected_commits or ())
        incoming = {*commits, *scripts} if is_rolled_back else commits
        if commit := next((pk for pk in refused if pk in incoming), ""):
            yield Refusal(
                row.version, commit, row.state_since, row.number, is_rolled_back=is_rolled_back
            )


def list_script_commits(context: "ChangeContext") -> set[str]:
    """Return the commits that the change adds to the deployment scripts, if no item lists them."""
    scripts = context.target.scripts
    if scripts is None or context.restored:
        return set()
    return {commit["id"] for commit in scripts.commits}


def get_artifact_commits(context: "ChangeContext", version: ArtifactVersion) -> set[str]:
    """Return the commits that the change adds to the version's artifact. A rollback adds none."""
    artifact, history = version.artifact, context.release_history
    if context.restored or artifact.kind in NON_CUMULATIVE_KINDS:
        return set()
    return (history.commits.keys() - context.reported_commits.reverted) & {
        *(row.commit for row in history.versions if row.artifact_id == artifact.pk),
        *(row.id for row in context.reported_commits.new if artifact.name in row.artifacts),
    }


def _find_quarantines(context: "ChangeContext", commits: Collection[str]) -> Iterator[Refusal]:
    """Removed ones count too: only the removal's effect on that digest is reviewed."""
    times = dict(context.past.quarantine_times)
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
            if entry["id"] in context.release_history.commits
        )
        if commit := row.commit if row.commit in commits else next(added, ""):
            yield Refusal(row, commit, times[row.digest], None)


@compiled_query("artifact")
def _load_builds(artifacts: list[int], commits: list[str]) -> QuerySet[ArtifactVersion]:
    return ArtifactVersion.objects.filter(artifact__in=artifacts, commit__in=commits)


@compiled_values
def _load_refused_requests(environment_id: int, commits: list[str]) -> QuerySet[Any, Any]:
    return select_refused_requests(environment_id, commits)


def select_refused_requests(environment_id: int, commits: list[str]) -> QuerySet[Any, Any]:
    """Select the number and the added commits of rejected, stopped and rolled back requests."""
    requests = ChangeRequest.objects.annotate(added=AddedCommits()).filter(
        Q(state=ChangeRequestState.REJECTED)
        | Q(deployed_at__isnull=False)
        | Q(taken_back_by__deployed_at__isnull=False)
        | Q(~Q(kind=ChangeKind.ROLLBACK), deployments__stopped_at__isnull=False),
        ~IS_FULLY_DEPLOYED,
        Q(release__artifact_versions__commit__in=commits)
        | Q(rejected_commits__overlap=commits)
        | Q(added__overlap=commits),
        environment=environment_id,
    )
    return requests.order_by().values_list("number", "added")


@compiled_values
def load_quarantine_times(project_id: int) -> QuerySet[Bar, Any]:
    quarantines = Bar.objects.applying_to(project_id).order_by("barred_at")
    return quarantines.values_list("digest", "barred_at")
