"""Merge on GitLab, whose API applies the merge checks to administrators too.

Sources: ``doc/api/merge_requests.md`` (Merge status), ``doc/api/projects.md``,
``doc/ci/ci_cd_for_external_repos/external_commit_statuses.md`` and ``lib/api/merge_requests.rb``.
"""

from datetime import timedelta
from typing import Any, Final

from django.utils import timezone
from django.utils.dateparse import parse_datetime

from deployments.executors.gitops.forges import ForgeRejected, PullRequest
from deployments.executors.gitops.merging.base import (
    MergeBlocked,
    Merger,
    Obstacle,
    explain_rejection,
)
from deployments.executors.gitops.object_fields import get_field, get_text

_OBSTACLES: Final = {
    "approvals_syncing": Obstacle.CHECKING,
    "checking": Obstacle.CHECKING,
    "preparing": Obstacle.CHECKING,
    "unchecked": Obstacle.CHECKING,
    "not_open": Obstacle.CHECKING,  # it is being merged
    "ci_must_pass": Obstacle.CHECKS,
    "ci_still_running": Obstacle.CHECKS,
    "status_checks_must_pass": Obstacle.CHECKS,
    "not_approved": Obstacle.REVIEW,
    "requested_changes": Obstacle.REVIEW,
    "conflict": Obstacle.CONFLICT,
    "need_rebase": Obstacle.BEHIND,
    "draft_status": Obstacle.DRAFT,
}

_PIPELINE_DELAY: Final = timedelta(seconds=60)
"""How long GitLab may take to create the project's own pipeline for a merge request."""


class GitLabMerger(Merger):
    """The project decides the merge method. A request only says whether to squash."""

    def check_repository(self) -> None:
        self._read_project()

    def prepare(self, pull: PullRequest) -> dict[str, Any]:
        project = self._read_project()
        request = self.forge.call("GET", f"/merge_requests/{pull.number}")
        status = get_text(request, "detailed_merge_status")
        if status not in {"mergeable", ""}:  # before GitLab 15.6, only the merge itself tells
            raise MergeBlocked(_OBSTACLES.get(status, Obstacle.RULE), status.replace("_", " "))
        if get_field(request, "user", "can_merge") is False:
            raise MergeBlocked(Obstacle.PERMISSION)
        if get_field(project, "only_allow_merge_if_pipeline_succeeds") and _may_get_pipeline(
            request
        ):
            raise MergeBlocked(Obstacle.CHECKS, "the project's pipeline may still start")
        squashes = get_text(project, "squash_option") in {"always", "default_on"}
        return {"sha": pull.head, "squash": squashes}

    def merge(self, pull: PullRequest, fields: dict[str, Any]) -> None:
        try:
            self.forge.send("PUT", f"/merge_requests/{pull.number}/merge", fields)
        except ForgeRejected as rejected:
            raise explain_rejection(rejected) from rejected

    def _read_project(self) -> Any:
        """A merge through the API would skip the merge train and its pipeline."""
        project = self.forge.call("GET", "")
        if get_field(project, "merge_trains_enabled"):
            raise MergeBlocked(Obstacle.QUEUE)
        return project


def _may_get_pipeline(request: Any) -> bool:
    """Our status creates a passing pipeline if it arrives before the project's own."""
    if get_text(request, "head_pipeline", "source") != "external":
        return False
    created_at = parse_datetime(get_text(request, "head_pipeline", "created_at"))
    return created_at is not None and timezone.now() - created_at < _PIPELINE_DELAY
