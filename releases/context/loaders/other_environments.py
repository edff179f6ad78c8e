"""The content of a change that another production environment has rolled back."""

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from catalog.models import ArtifactVersion, Tier
from releases.contents.request_commits import find_requests_with_commits, get_added_commits
from releases.context.loaders.refusals import get_artifact_commits
from releases.history.rollbacks_elsewhere import (
    RollbackElsewhere,
    find_undone_requests,
    load_rollbacks_elsewhere,
    select_disputed_requests,
)
from releases.models import ChangeKind, ChangeRequest

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


def list_incoming_versions(context: "ChangeContext") -> list[ArtifactVersion]:
    """Return what would be new in production. Restoring a version after a failed attempt spreads nothing."""
    if context.environment.tier != Tier.PRODUCTION:
        return []
    changed = [step for step in context.steps if step.changes_content_or_commit]
    return [step.to for step in changed if step.deployed_id != step.to.pk]


def load_rolled_back_content(context: "ChangeContext") -> list[RollbackElsewhere]:
    """Return the rollbacks of the incoming versions, and then those of earlier builds that they include."""
    incoming = list_incoming_versions(context)
    if not incoming:
        return []
    environment_ids = context.past.disputes.other_environment_ids
    if not environment_ids:
        return []
    rows = load_rollbacks_elsewhere(environment_ids, incoming)
    known = {row.undone for row in rows}
    included = [pair for pair in _find_included_builds(context) if pair[0] not in known]
    if not included:
        return rows
    numbers, versions = zip(*included, strict=True)
    earlier = load_rollbacks_elsewhere(environment_ids, versions)
    return rows + [row._replace(is_included=True) for row in earlier if row.undone in numbers]


def _find_included_builds(context: "ChangeContext") -> Iterator[tuple[int, ArtifactVersion]]:
    """Yield each undone request's number with its versions whose commits the change would add."""
    incoming = sorted(context.release_history.commits)
    disputed = select_disputed_requests(context.project.pk, context.environment.pk)
    undone = disputed.filter(find_undone_requests(incoming))
    deployed = ChangeRequest.objects.fully_deployed().filter(
        find_requests_with_commits(incoming),
        environment__in=context.past.disputes.other_environment_ids,
    )
    promotions = deployed.exclude(kind=ChangeKind.ROLLBACK).only(
        "environment", "deployed_at", "summary"
    )
    for request in undone.prefetch_related("release__artifact_versions__artifact"):
        accepted = _find_commits_deployed_since(request, promotions)
        for version in request.release.artifact_versions.all():
            commits = {version.commit, *get_added_commits(request)} - accepted
            if commits & get_artifact_commits(context, version):
                yield request.pk, version


def _find_commits_deployed_since(
    undone: ChangeRequest, promotions: Iterable[ChangeRequest]
) -> set[str]:
    """A later release in the same environment, such as the fix, has brought these back."""
    commits = set[str]()
    for request in promotions:
        is_later = request.deployed_at and request.deployed_at > undone.state_since
        if is_later and request.environment_id == undone.environment_id:
            commits.update(get_added_commits(request))
    return commits
