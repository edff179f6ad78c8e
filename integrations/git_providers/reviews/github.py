"""Reviews at GitHub.

Sources: docs.github.com and github/rest-api-description (``pull-request-simple``, ``pull-request-review``,
``issue-event``, ``diff-entry``). A list of files ends at 3,000, which is more than is read.
"List pull requests associated with a commit" also returns pull requests that
merely contain it. "List commits on a pull request" ends at 250. In "Get repository permissions for a user",
``permission`` reports the maintain role as ``write``. The event names are from "Issue event types".

GitHub can move an approval's ``commit_id`` to the new head after a force push (max-sixty/tend, pull
request 884), so the head at the time of the approval is compared too. It comes from "List repository
activities" (``activity``), which names the account behind each push and is paginated by a cursor.
"""

import re
from base64 import b64decode
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from functools import cache
from typing import Any, ClassVar, Final
from urllib.parse import quote, unquote

from integrations.git_providers.base import GitProvider, ProviderCommit, get_text_field
from integrations.git_providers.client import RepositoryClient, ResourceNotFound
from integrations.git_providers.providers.github import FORGE, parse_commit
from integrations.git_providers.reviews.patches import Patch, combine_files, parse_file
from integrations.git_providers.reviews.reader import (
    MAX_ITEMS,
    IncompleteData,
    PullRequest,
    Push,
    Review,
    ReviewActivity,
    ReviewReader,
    Revision,
)
from releases.contents.code_reviews import ReviewProblem

_MAX_COMMITS: Final = 250
_FORCE_PUSH: Final = "head_ref_force_pushed"
_MAX_COMPARED_FILES: Final = 300
_NEXT_CURSOR: Final = re.compile(r'[?&]after=([^&>]+)[^>]*>; rel="next"')
_TARGET_EVENTS: Final = frozenset(
    {"base_ref_changed", "base_ref_force_pushed", "automatic_base_change_succeeded"}
)
_STATES: Final = {
    "APPROVED": None,
    "DISMISSED": ReviewProblem.DISMISSED,
    "CHANGES_REQUESTED": ReviewProblem.CHANGES_REQUESTED,
    "REQUEST_CHANGES": ReviewProblem.CHANGES_REQUESTED,  # Gitea
}


class GitHubReader(ReviewReader):
    """Needs read access to contents and pull requests."""

    provider: ClassVar[GitProvider] = FORGE
    access_hint = "Use the GitHub App, or a valid token of an account with write access."

    def __init__(self, client: RepositoryClient) -> None:
        super().__init__(client)
        self._fetch_log_page = cache(
            lambda **params: (client.get("/activity", **params), client.links)
        )

    def fetch_pull_requests(self, commit: str) -> list[PullRequest]:
        # In a fork, the list includes the pull requests of other repositories.
        return [
            parse_merged_pull(item)
            for item in self.fetch_all(f"/commits/{commit}/pulls")
            if item["merged_at"]
            and self.client.base_url.lower().endswith(
                f"/{item['base']['repo']['full_name']}".lower()
            )
        ]

    def fetch_commits(self, pull: PullRequest) -> list[ProviderCommit]:
        items = self.fetch_all(f"/pulls/{pull.number}/commits")
        if len(items) >= _MAX_COMMITS:
            raise IncompleteData
        return sorted(map(parse_commit, reversed(items)), key=lambda row: row.id != pull.head)

    def fetch_commit(self, commit: str) -> ProviderCommit:
        return parse_commit(self.provider.fetch_commit(self.client, commit))

    def fetch_activity(
        self, pull: PullRequest, commits: Sequence[ProviderCommit], log: Sequence[Push]
    ) -> ReviewActivity:
        events = self.fetch_all(f"/issues/{pull.number}/events")
        changes = [row["created_at"] for row in events if row["event"] in _TARGET_EVENTS]
        forced = [
            Push(get_text_field(row["actor"], "login"), datetime.fromisoformat(row["created_at"]))
            for row in events
            if row["event"] == _FORCE_PUSH
        ]
        items = self.fetch_all(f"/pulls/{pull.number}/reviews")
        reviews = [
            _restore_approved_head(review, forced, log, commits)
            for review in parse_reviews(items, commits[0].id, changes)
        ]
        return ReviewActivity(reviews, forced, has_all_pushes=False)

    def fetch_merged_by(self, pull: PullRequest) -> str:
        """``pull-request-simple`` has no ``merged_by``."""
        events = self.fetch_all(f"/issues/{pull.number}/events")
        actors = (
            get_text_field(row["actor"], "login") for row in events if row["event"] == "merged"
        )
        return next(actors, pull.merged_by)

    def _fetch_push_log(self, branch: str) -> Iterator[Push]:
        params = {"ref": f"refs/heads/{branch}"} if branch else {}
        for _ in range(MAX_ITEMS // self.page_size):
            page, links = self._fetch_log_page(per_page=self.page_size, **params)
            for row in page:
                if row["activity_type"] != "branch_deletion":
                    yield Push(
                        get_text_field(row["actor"], "login"),
                        datetime.fromisoformat(row["timestamp"]),
                        before=row["before"] if row["before"].strip("0") else "",
                        after=row["after"],
                        branch=row["ref"].removeprefix("refs/heads/"),
                    )
            if not (cursor := _NEXT_CURSOR.search(links)):
                return
            params["after"] = unquote(cursor[1])

    def fetch_range_patch(self, base: str, head: str) -> Patch:
        """The files of "Compare two commits" end without notice."""
        files = self.client.get(f"/compare/{base}...{head}")["files"]
        if len(files) >= _MAX_COMPARED_FILES:
            raise IncompleteData
        return combine_files(map(_parse_file, files))

    def _probe_access(self) -> None:
        """This returns 403 to a classic token whose account cannot push (yegor256/rultor, issue 1407)."""
        self.check_reviewer(self.client.base_url.split("/")[-2])

    def check_reviewer(self, login: str) -> ReviewProblem | None:
        try:
            access = self.client.get(f"/collaborators/{quote(login, safe='')}/permission")
        except ResourceNotFound:
            return ReviewProblem.NO_WRITE_ACCESS
        can_write = access["permission"] in {"write", "admin", "owner"}
        return None if can_write else ReviewProblem.NO_WRITE_ACCESS

    def fetch_pull_patch(self, pull: PullRequest) -> Patch:
        return combine_files(map(_parse_file, self.fetch_all(f"/pulls/{pull.number}/files")))

    def fetch_commit_patch(self, commit: str) -> Patch:
        return combine_files(map(_parse_file, self.fetch_all(f"/commits/{commit}", "files")))

    def fetch_blob_id(self, commit: str, path: str) -> str:
        return get_text_field(self.client.get(f"/contents/{quote(path)}", ref=commit), "sha")

    def fetch_file(self, commit: str, path: str) -> bytes:
        """Above 1 MB, only "Get a blob" includes the content."""
        file = self.client.get(f"/contents/{quote(path)}", ref=commit)
        if file["size"] and not file["content"]:
            file = self.client.get(f"/git/blobs/{file['sha']}")
            if not file["content"]:
                raise IncompleteData
        return b64decode(file["content"] or "")


def parse_merged_pull(item: dict[str, Any]) -> PullRequest:
    """Parse a pull request in the format of GitHub and Gitea."""
    head, base = item["head"], item["base"]
    is_fork = get_text_field(head.get("repo"), "full_name") != base["repo"]["full_name"]
    # Once the branch is deleted, Gitea has its name only in ``label``.
    branch = get_text_field(head, "label").rpartition(":")[2] or get_text_field(head, "ref")
    return PullRequest(
        number=int(item["number"]),
        url=get_text_field(item, "html_url"),
        text=get_text_field(item, "body"),
        author=get_text_field(item["user"], "login"),
        assignees=[get_text_field(user, "login") for user in item.get("assignees") or ()],
        head=item["head"]["sha"],
        merge_commit=get_text_field(item, "merge_commit_sha"),
        merged_at=datetime.fromisoformat(item["merged_at"]),
        opened_at=datetime.fromisoformat(item.get("created_at") or item["merged_at"]),
        source_branch="" if is_fork else branch,
        target_branch=get_text_field(base, "ref"),
        merged_by=get_text_field(item.get("merged_by"), "login"),
    )


def parse_reviews(items: list[Any], head: str, changes: list[str]) -> list[Review]:
    """``changes`` has the times at which the diff may have changed under the same commit ID."""
    reviews = []
    for item in items:
        if item["state"] not in _STATES or not item["user"]:
            continue
        at, problem = datetime.fromisoformat(item["submitted_at"]), _STATES[item["state"]]
        if item["user"].get("type") == "Bot":
            problem = ReviewProblem.BOT_REVIEW
        elif item.get("dismissed"):
            problem = ReviewProblem.DISMISSED
        elif not item["commit_id"] or any(at <= datetime.fromisoformat(time) for time in changes):
            problem = problem or ReviewProblem.CHANGED_AFTER_APPROVAL
        approved = [] if item["commit_id"] == head else [Revision(item["commit_id"])]
        reviews.append(Review(item["user"]["login"], at, problem, approved))
    return reviews


def _restore_approved_head(
    review: Review, forced: Sequence[Push], log: Sequence[Push], commits: Sequence[ProviderCommit]
) -> Review:
    if heads := [push.before for push in log if push.at >= review.at and push.before]:
        return replace(review, approved=[*review.approved, Revision(heads[-1])])
    # If the only later force push removed the approved commit, the approval was not moved.
    removed = {row.head for row in review.approved} - {row.id for row in commits}
    if sum(push.at >= review.at for push in forced) > len(removed):
        return replace(review, problem=review.problem or ReviewProblem.CHANGED_AFTER_APPROVAL)
    return review


def _parse_file(item: dict[str, Any]) -> Patch:
    return parse_file(
        item["filename"],
        item.get("patch") or "",
        old_path=get_text_field(item, "previous_filename"),
        blob=get_text_field(item, "sha"),
        is_deleted=item["status"] == "removed",
    )
