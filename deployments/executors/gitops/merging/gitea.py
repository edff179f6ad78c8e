"""Merge on Gitea and Forgejo. Without ``force_merge``, protection applies to administrators too.

Only a rejected merge tells which rule is unmet. Sources: ``CheckPullMergeable`` in
``services/pull/check.go``, ``CheckPullBranchProtections`` in ``services/pull/merge.go``, and
``MergePullRequest`` in ``routers/api/v1/repo/pull.go``.
"""

from datetime import timedelta
from fnmatch import fnmatchcase
from typing import Any, Final
from urllib.parse import quote

from deployments.executors.gitops.forges import ForgeRejected, PullRequest
from deployments.executors.gitops.merging.base import (
    MergeBlocked,
    Merger,
    Obstacle,
    explain_rejection,
    list_names,
)
from deployments.executors.gitops.object_fields import get_field, get_list, get_text

_FAST_FORWARD: Final = "fast-forward-only"
_STYLES: Final = {
    "squash": "allow_squash_merge",
    "merge": "allow_merge_commits",
    "rebase": "allow_rebase",
    "rebase-merge": "allow_rebase_explicit",
    _FAST_FORWARD: "allow_fast_forward_only_merge",
}
_REJECTIONS: Final = {
    "status checks": Obstacle.CHECKS,
    "enough approvals": Obstacle.REVIEW,
    "requested changes": Obstacle.REVIEW,
    "review requests": Obstacle.REVIEW,
    "behind the base branch": Obstacle.BEHIND,
    "work in progress": Obstacle.DRAFT,
    "user not allowed": Obstacle.PERMISSION,
    "try again later": Obstacle.CHECKING,
}
_CHECKING_OR_CONFLICT: Final = "if this lasts, someone with write access must resolve a conflict"


class GiteaMerger(Merger):
    """Uses the repository's default merge style where it can."""

    # MergeBlockedByOutdatedBranch reads a count that a background task updates after a push.
    outdated_delay = timedelta(seconds=10)

    def check_repository(self) -> None:
        self._read_styles()
        if get_field(self._read_branch(), "user_can_merge") is False:
            raise MergeBlocked(Obstacle.PERMISSION)

    def prepare(self, pull: PullRequest) -> dict[str, Any]:
        styles = self._read_styles()
        if styles[0] == _FAST_FORWARD and self._is_behind(pull):
            styles.remove(_FAST_FORWARD)
        if not styles:
            raise MergeBlocked(Obstacle.BEHIND)
        return {"do": styles[0], "head_commit_id": pull.head}

    def merge(self, pull: PullRequest, fields: dict[str, Any]) -> None:
        try:
            self.forge.send("POST", f"/pulls/{pull.number}/merge", fields)
        except ForgeRejected as rejected:
            raise self._explain(pull, rejected) from rejected

    def _explain(self, pull: PullRequest, rejected: ForgeRejected) -> MergeBlocked:
        message = rejected.detail.lower()
        obstacle = next((item for text, item in _REJECTIONS.items() if text in message), None)
        if obstacle is None:
            return explain_rejection(rejected)
        if obstacle is Obstacle.CHECKS:
            return MergeBlocked(obstacle, list_names(self._find_unmet_checks(pull)))
        if obstacle is Obstacle.CHECKING:  # Gitea responds alike to both
            return MergeBlocked(obstacle, _CHECKING_OR_CONFLICT)
        return MergeBlocked(obstacle)

    def _read_styles(self) -> list[str]:
        """Return the allowed styles, the default one first."""
        repository = self.forge.call("GET", "")
        allowed = [style for style, setting in _STYLES.items() if get_field(repository, setting)]
        if not allowed:
            raise MergeBlocked(Obstacle.METHOD)
        default = get_text(repository, "default_merge_style")
        return sorted(allowed, key=lambda style: style != default)

    def _read_branch(self) -> Any:
        return self.forge.call("GET", f"/branches/{quote(self.branch)}")

    def _is_behind(self, pull: PullRequest) -> bool:
        item = self.forge.call("GET", f"/pulls/{pull.number}")
        return get_text(item, "merge_base") != get_text(item, "base", "sha")

    def _find_unmet_checks(self, pull: PullRequest) -> list[str]:
        """Return the required patterns that no status matches, or that one matches without success."""
        statuses = get_list(self.forge.call("GET", f"/commits/{pull.head}/status"), "statuses")
        states = {get_text(item, "context"): get_text(item, "status") for item in statuses}
        unmet = []
        for pattern in map(str, get_list(self._read_branch(), "status_check_contexts")):
            matching = {state for name, state in states.items() if fnmatchcase(name, pattern)}
            if not matching or matching - {"success", "skipped"}:
                unmet.append(pattern)
        return unmet
