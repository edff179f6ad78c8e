"""Reviews at GitLab.

Sources: docs.gitlab.com ("Merge requests API", "Merge request approvals API", "Commits API"),
``lib/api/entities/`` (``merge_request_basic``, ``merge_request_approvals``, ``merge_request_diff``,
``note``, ``diff``) and ``app/services/system_notes/`` (``merge_requests_service``, ``commit_service``).
``UpdateReviewerStateService`` adds the note "requested changes", whose text is from a recorded response.

An approval names no commit and can outlast a push. Its time, ``approved_at`` in ``approvals.rb``, selects
the diff version. Older servers have only a system note, which a background job writes later
(``create_approval_note_worker.rb``). Pushes are from the "Events API" and ``push_event_payload.rb``.
"""

import re
from base64 import b64decode
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from functools import cache
from operator import itemgetter
from typing import Any, Final
from urllib.parse import quote

from integrations.git_providers.base import ProviderCommit, get_text_field
from integrations.git_providers.client import RepositoryClient, ResourceNotFound
from integrations.git_providers.providers.gitlab import FORGE, parse_commit
from integrations.git_providers.reviews.patches import Patch, combine_files, parse_file
from integrations.git_providers.reviews.reader import (
    IncompleteData,
    PullRequest,
    Push,
    Review,
    ReviewActivity,
    ReviewReader,
    Revision,
)
from releases.contents.code_reviews import ReviewProblem

_DEVELOPER: Final = 30
_DIFF_PAGE_SIZE: Final = 30
"""The limit in ``lib/gitlab/diff/file_collection/paginated_merge_request_diff.rb``."""
_BOT: Final = re.compile(r"(project|group)_\d+_bot|service_account_")
_PUSH: Final = re.compile(r"added \d+ (new )?commit")
_PUSH_LINK: Final = re.compile(r"diff_id=(\d+)&start_sha=(\w+)\)\Z")
_NOTE_DELAY: Final = timedelta(minutes=2)
"""Twice the job's queue target (``doc/development/sidekiq/worker_attributes.md``)."""
_NOTES: Final = {
    "approved this merge request": None,
    "unapproved this merge request": ReviewProblem.DISMISSED,
    "requested changes": ReviewProblem.CHANGES_REQUESTED,
}


class GitLabReader(ReviewReader):
    """Needs the scope ``read_api``."""

    provider = FORGE
    access_hint = "Use a valid token with the scope read_api, even for a public project."
    branches_path = "/repository/branches"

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
                opened_at=datetime.fromisoformat(item.get("created_at") or item["merged_at"]),
                source_branch=get_text_field(item, "source_branch")
                if item.get("source_project_id") == item.get("target_project_id")
                else "",
                target_branch=get_text_field(item, "target_branch"),
                merged_by=get_text_field(
                    item.get("merge_user") or item.get("merged_by"), "username"
                ),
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

    def fetch_commit(self, commit: str) -> ProviderCommit:
        return parse_commit(self._fetch_commit(commit))

    def fetch_activity(
        self, pull: PullRequest, commits: Sequence[ProviderCommit], log: Sequence[Push]
    ) -> ReviewActivity:
        path = f"/merge_requests/{pull.number}"
        versions = self._fetch_versions(path, commits[0].id)
        notes = [row for row in self.fetch_all(f"{path}/notes") if row["system"]]
        notes.sort(key=itemgetter("id"))
        retargeted = [
            _parse_time(row) for row in notes if row["body"].startswith("changed target branch")
        ]
        reviews = [
            replace(review, problem=review.problem or ReviewProblem.CHANGED_AFTER_APPROVAL)
            if any(review.at <= at for at in retargeted)
            else _add_revisions(review, versions, delay)
            for review, delay in self._fetch_reviews(pull, notes)
        ]
        pushes = [_parse_push(row, versions) for row in notes if _PUSH.match(row["body"])]
        heads = {row["head_commit_sha"] for row in versions}
        return ReviewActivity(reviews, pushes, has_all_pushes=len(pushes) >= len(heads) - 1)

    def _fetch_reviews(
        self, pull: PullRequest, notes: list[Any]
    ) -> Iterator[tuple[Review, timedelta]]:
        """Yield each review, and how much too late its time may be."""
        approvals = self.client.get(f"/merge_requests/{pull.number}/approvals")["approved_by"]
        times = {row["user"]["username"]: row.get("approved_at") for row in approvals}
        notes = [row for row in notes if row["body"] in _NOTES]
        users = [row["user"] for row in approvals] + [row["author"] for row in notes]
        self._user_ids |= {user["username"]: int(user["id"]) for user in users}
        noted = set()
        for note in notes:
            login, at, problem = note["author"]["username"], _parse_time(note), _NOTES[note["body"]]
            if not pull.merged_at < at <= pull.merged_at + _NOTE_DELAY:
                noted.add(login)
            if login not in times:
                problem = problem or ReviewProblem.DISMISSED
            if problem or not times[login]:
                yield Review(login, at, problem), _NOTE_DELAY
        for login, time in times.items():
            if time:
                yield Review(login, datetime.fromisoformat(time)), timedelta()
            elif login not in noted:
                yield (
                    Review(login, pull.merged_at, ReviewProblem.APPROVAL_TIME_UNKNOWN),
                    _NOTE_DELAY,
                )

    def _fetch_versions(self, path: str, head: str) -> list[Any]:
        """Newest first. A push or another target branch creates a diff version, and reopening repeats one."""
        versions = sorted(self.fetch_all(f"{path}/versions"), key=itemgetter("id"), reverse=True)
        if not versions or versions[0]["head_commit_sha"] != head:
            raise IncompleteData
        if "+" in (versions[0]["real_size"] or ""):  # ``lib/gitlab/git/diff_collection.rb``
            raise IncompleteData
        return versions

    def _fetch_push_log(self, branch: str) -> Iterator[Push]:
        """A push of many branches at once names no commit."""
        for page in self.fetch_pages("/events", action="pushed"):
            if not page:
                return
            for row in page:
                data = row["push_data"]
                if data["ref_type"] == "branch" and data["commit_to"]:
                    yield Push(
                        get_text_field(row.get("author"), "username"),
                        _parse_time(row),
                        before=data["commit_from"] or "",
                        after=data["commit_to"],
                        branch=data["ref"],
                    )

    def fetch_range_patch(self, base: str, head: str) -> Patch:
        comparison = self.client.get("/repository/compare", **{"from": base, "to": head})
        if comparison["compare_timeout"]:
            raise IncompleteData
        return combine_files(map(_parse_file, comparison["diffs"]))

    def _probe_access(self) -> None:
        """Diff versions always need a token (``lib/api/merge_request_diffs.rb``)."""
        for item in self.client.get("/merge_requests", per_page=1):
            self.client.get(f"/merge_requests/{int(item['iid'])}/versions")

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


def _parse_time(item: dict[str, Any]) -> datetime:
    return datetime.fromisoformat(item["created_at"])


def _parse_push(note: dict[str, Any], versions: list[Any]) -> Push:
    """The note ends with a link that compares the old head with the new diff version."""
    push = Push(note["author"]["username"], _parse_time(note))
    heads = {str(row["id"]): row["head_commit_sha"] for row in versions}
    link = _PUSH_LINK.search(note["body"])
    return replace(push, before=link[2], after=heads.get(link[1], "")) if link else push


def _add_revisions(review: Review, versions: list[Any], delay: timedelta) -> Review:
    """The approval was given up to ``delay`` before its recorded time."""
    revisions = [Revision(row["head_commit_sha"], row["base_commit_sha"]) for row in versions]
    newest, oldest = (
        sum(_parse_time(row) >= at for row in versions) for at in (review.at, review.at - delay)
    )
    if not (shown := revisions[newest : oldest + 1]):
        return replace(review, problem=review.problem or ReviewProblem.CHANGED_AFTER_APPROVAL)
    return replace(
        review,
        approved=[row for row in shown[:1] if row != revisions[0]],
        possibly_approved=[row for row in shown[1:] if row != revisions[0]],
    )


def _parse_file(item: dict[str, Any]) -> Patch:
    return parse_file(
        item["new_path"],
        item["diff"],
        old_path=item["old_path"],
        mode=item["b_mode"] if item["a_mode"] != item["b_mode"] else "",
        is_deleted=item["deleted_file"],
    )
