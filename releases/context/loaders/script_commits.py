"""The commits of the deployment scripts, if no changed item lists them.

A pipeline's job checks out one commit. If that is the commit of an image or another build that includes
its predecessors, the build's history covers the scripts. A model's does not, and a request can also name
a commit that is not part of the release.
"""

from collections import defaultdict
from collections.abc import Collection
from dataclasses import replace
from typing import Final

from django.db.models import QuerySet

from catalog.models import ArtifactVersion
from catalog.models.artifact import REPORTED_BY_CI
from releases.contents.author_credits import SCRIPTS, credit_included_versions, is_mlflow_user
from releases.contents.further_commits import FurtherCommits
from releases.contents.included_versions import IncludedVersion, compare_versions
from releases.contents.version_graph import VersionGraph
from releases.models import ChangeRequest
from releases.state_history.reader import find_deployed_version_ids

_NAME: Final = "deployment scripts"


def find_script_commits(
    request: ChangeRequest, commit: str, own_build: ArtifactVersion | None, deployed_commit: str
) -> FurtherCommits | None:
    """Return the commits up to ``commit`` that the environment lacks; None if there are none."""
    build = own_build or _select_reported(request).filter(commit=commit).first()
    if build is None:
        gap = f"no build lists the commits of the deployment scripts up to {commit[:8]}"
        return FurtherCommits(SCRIPTS, _NAME, gap=gap)
    rows = _find_undeployed(request, build, deployed_commit)
    credited = [
        replace(row, version=SCRIPTS, was_trained=False, part=SCRIPTS)
        for row in credit_included_versions(rows, request.environment_id)
        if not is_mlflow_user(row.author)
    ]
    if not credited:
        return None
    named = [row for row in credited if row.author is not None]
    gap = ""
    if named != credited or any(row.names_running_commit for row in rows):
        gap = f"not all commits of the deployment scripts up to {commit[:8]} are listed"
    commits = [commit for row in rows for commit in row.commits]
    return FurtherCommits(SCRIPTS, _NAME, [row.version for row in rows], commits, named, gap)


def _select_reported(request: ChangeRequest) -> QuerySet[ArtifactVersion]:
    builds = ArtifactVersion.objects.filter(REPORTED_BY_CI, artifact__project=request.project_id)
    return builds.filter(model_version=None, token_commit="")


def _find_undeployed(
    request: ChangeRequest, build: ArtifactVersion, deployed_commit: str
) -> list[IncludedVersion]:
    """Follow the builds back to the deployed one. Other artifacts may have deployed some commits since."""
    deployed_ids = find_deployed_version_ids(request.environment_id, [build.artifact_id])
    deployed_id = next(iter(deployed_ids), None)
    graph = VersionGraph([(build, deployed_id)])
    [difference] = compare_versions(graph, [(build.pk, deployed_id)], request.environment_id)
    rows = [row for row in difference.included if row.node.commit and not row.is_deployed]
    candidates = {commit for row in rows for commit in graph.get_commit_ids(row.node)}
    deployed = _find_ancestors(request, deployed_commit, candidates) if deployed_commit else set()
    return [
        replace(row, commits=[commit for commit in row.commits if commit["id"] not in deployed])
        for row in rows
        if row.node.commit not in deployed
    ]


def _find_ancestors(request: ChangeRequest, head: str, candidates: Collection[str]) -> set[str]:
    """Return the commit, and those of the candidates that CI's builds show to be its ancestors."""
    builds = _select_reported(request).filter(commit__in={head, *candidates})
    parents = defaultdict[str, set[str]](set)
    for commit, base, listed, others in builds.values_list(
        "commit", "registered_since", "commit_list__commits", "commit_list__other_commits"
    ):
        parents[commit].update([base or ""], others or (), (row["id"] for row in listed or ()))
    ancestors, pending = set(), [head]
    while pending:
        if (commit := pending.pop()) not in ancestors:
            ancestors.add(commit)
            pending += parents[commit]
    return ancestors
