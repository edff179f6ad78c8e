"""Reviews at GitLab.

Sources: docs.gitlab.com ("Merge requests API", "Merge request approvals API", "Commits API"),
``lib/api/entities/`` (``merge_request_basic``, ``merge_request_approvals``, ``merge_request_diff``,
``note``, ``diff``) and ``app/services/system_notes/`` (``merge_requests_service``, ``commit_service``).
``UpdateReviewerStateService`` adds the note "requested changes", whose text is from a recorded response.

An approval names no commit and can outlast a push. Its system note has the time, which is compared with
that of the last diff version.
"""

import re
from base64 import b64decode
from datetime import datetime
from functools import cache
from itertools import takewhile
from operator import itemgetter
from typing import Any, Final
from urllib.parse import quote

from integrations.git_providers.base import ProviderCommit, get_text_field
from integrations.git_providers.client import RepositoryClient, ResourceNotFound
from integrations.git_providers.providers.gitlab import parse_commit
from integrations.git_providers.reviews.patches import Patch, combine_files, parse_file
from integrations.git_providers.reviews.reader import (
    IncompleteData,
    PullRequest,
    Push,
    Review,
    ReviewActivity,
    ReviewReader,
)
from releases.contents.code_reviews import ReviewProblem

_DEVELOPER: Final = 30
_DIFF_PAGE_SIZE: Final = 30
"""The limit in ``lib/gitlab/diff/file_collection/paginated_merge_request_diff.rb``."""
_BOT: Final = re.compile(r"(project|group)_\d+_bot|service_account_")
_PUSH: Final = re.compile(r"added \d+ (new )?commit")
_NOTES: Final = {
    "approved this merge request": None,
    "unapproved this merge request": ReviewProblem.DISMISSED,
    "requested changes": ReviewProblem.CHANGES_REQUESTED,
}


class GitLabReader(ReviewReader):
    """Needs the scope ``read_api``."""

    def __init__(self, client: RepositoryClient) -> None:
        super().__init__(client)
        self._user_ids: dict[str, int] = {}
        self._fetch_commit = cache(lambda commit: client.get(f"/repository/commits/{commit}"))

    def fetch_pull_requests(self, commit: str) -> list[PullRequest]:
        """After a fast-forward merge, also by a merge train, neither commit field is set."""
        return [
            PullRequest(
                number=int(item["iid"]),
                url=get_text_field(item, "web_url"),
                text=get_text_field(item, "description"),
                author=get_text_field(item["author"], "username"),
                assignees=[user["username"] for user in item.get("assignees") or ()],
                head=item["sha"],
                merge_commit=item["merge_commit_sha"] or item["squash_commit_sha"] or "",
                merged_at=datetime.fromisoformat(item["merged_at"] or item["updated_at"]),
            )
            for item in self.fetch_all(f"/repository/commits/{commit}/merge_requests")
            if item["state"] == "merged"
        ]

    def fetch_commits(self, pull: PullRequest) -> list[ProviderCommit]:
        """The list can lack parents and messages (``app/models/merge_request_diff_commit.rb``)."""
        items = [
            item if item.get("parent_ids") else self._fetch_commit(item["id"])
            for item in self.fetch_all(f"/merge_requests/{pull.number}/commits")
        ]
        return sorted(map(parse_commit, items), key=lambda row: row.id != pull.head)

    def fetch_activity(self, pull: PullRequest, head: str) -> ReviewActivity:
        path = f"/merge_requests/{pull.number}"
        approvers = {
            row["user"]["id"] for row in self.client.get(f"{path}/approvals")["approved_by"]
        }
        changed_at = self._fetch_last_change(path, head)
        activity = ReviewActivity([], [])
        for note in sorted(self.fetch_all(f"{path}/notes"), key=itemgetter("id")):
            user, at = note["author"], datetime.fromisoformat(note["created_at"])
            if note["system"] and _PUSH.match(note["body"]):
                activity.pushes.append(Push(user["username"]))
            elif note["system"] and note["body"] in _NOTES:
                problem = _NOTES[note["body"]]
                if at <= changed_at:
                    problem = problem or ReviewProblem.CHANGED_AFTER_APPROVAL
                elif user["id"] not in approvers:
                    problem = problem or ReviewProblem.DISMISSED
                self._user_ids[user["username"]] = int(user["id"])
                activity.reviews.append(Review(user["username"], at, problem))
        return activity

    def _fetch_last_change(self, path: str, head: str) -> datetime:
        """A push or another target branch creates a diff version. Reopening repeats the last one."""
        versions = sorted(self.fetch_all(f"{path}/versions"), key=itemgetter("id"), reverse=True)
        if not versions or versions[0]["head_commit_sha"] != head:
            raise IncompleteData
        if "+" in (versions[0]["real_size"] or ""):  # ``lib/gitlab/git/diff_collection.rb``
            raise IncompleteData
        ends = itemgetter("base_commit_sha", "head_commit_sha")
        *_, first = takewhile(lambda row: ends(row) == ends(versions[0]), versions)
        return datetime.fromisoformat(first["created_at"])

    def check_reviewer(self, login: str) -> ReviewProblem | None:
        if _BOT.match(login):
            return ReviewProblem.BOT_REVIEW
        try:
            member = self.client.get(f"/members/all/{self._user_ids[login]}")
        except ResourceNotFound:
            return ReviewProblem.NO_WRITE_ACCESS
        return None if member["access_level"] >= _DEVELOPER else ReviewProblem.NO_WRITE_ACCESS

    def fetch_pull_patch(self, pull: PullRequest) -> Patch:
        files = self.fetch_all(f"/merge_requests/{pull.number}/diffs", page_size=_DIFF_PAGE_SIZE)
        return combine_files(map(_parse_file, files))

    def fetch_commit_patch(self, commit: str) -> Patch:
        """A diff ends without notice at a limit on files, lines or bytes (``diff_collection.rb``).

        A comparison reports that (``lib/api/entities/compare.rb``), but omits the lines of more files.
        """
        files = self.fetch_all(f"/repository/commits/{commit}/diff")
        for parent in self._fetch_commit(commit)["parent_ids"][:1]:
            comparison = self.client.get("/repository/compare", **{"from": parent, "to": commit})
            if comparison["compare_timeout"] or len(comparison["diffs"]) > len(files):
                raise IncompleteData
        return combine_files(map(_parse_file, files))

    def fetch_blob_id(self, commit: str, path: str) -> str:
        return get_text_field(self._fetch_file_details(commit, path), "blob_id")

    def fetch_file(self, commit: str, path: str) -> bytes:
        return b64decode(self._fetch_file_details(commit, path)["content"])

    def _fetch_file_details(self, commit: str, path: str) -> Any:
        return self.client.get(f"/repository/files/{quote(path, safe='')}", ref=commit)


def _parse_file(item: dict[str, Any]) -> Patch:
    return parse_file(
        item["new_path"],
        item["diff"],
        old_path=item["old_path"],
        mode=item["b_mode"] if item["a_mode"] != item["b_mode"] else "",
        is_deleted=item["deleted_file"],
    )
