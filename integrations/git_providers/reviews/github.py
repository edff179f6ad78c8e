"""Reviews at GitHub.

Sources: docs.github.com and github/rest-api-description (``pull-request-simple``, ``pull-request-review``,
``issue-event``, ``diff-entry``). A list of files ends at 3,000, which is more than is read.
"List pull requests associated with a commit" also returns pull requests that
merely contain it. "List commits on a pull request" ends at 250. In "Get repository permissions for a user",
``permission`` reports the maintain role as ``write``. The event names are from "Issue event types".

GitHub can move an approval's ``commit_id`` to the new head after a force push (max-sixty/tend, pull
request 884), so the time of the approval is compared too.
"""

from base64 import b64decode
from datetime import datetime
from typing import Any, Final
from urllib.parse import quote

from integrations.git_providers.base import ProviderCommit, get_text_field
from integrations.git_providers.client import ResourceNotFound
from integrations.git_providers.providers.github import parse_commit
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

_MAX_COMMITS: Final = 250
_FORCE_PUSH: Final = "head_ref_force_pushed"
_CONTENT_EVENTS: Final = frozenset(
    {_FORCE_PUSH, "base_ref_changed", "base_ref_force_pushed", "automatic_base_change_succeeded"}
)
_STATES: Final = {
    "APPROVED": None,
    "DISMISSED": ReviewProblem.DISMISSED,
    "CHANGES_REQUESTED": ReviewProblem.CHANGES_REQUESTED,
    "REQUEST_CHANGES": ReviewProblem.CHANGES_REQUESTED,  # Gitea
}


class GitHubReader(ReviewReader):
    """Needs read access to contents and pull requests."""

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

    def fetch_activity(self, pull: PullRequest, head: str) -> ReviewActivity:
        events = self.fetch_all(f"/issues/{pull.number}/events")
        changes = [row["created_at"] for row in events if row["event"] in _CONTENT_EVENTS]
        return ReviewActivity(
            parse_reviews(self.fetch_all(f"/pulls/{pull.number}/reviews"), head, changes),
            [
                Push(get_text_field(row["actor"], "login"))
                for row in events
                if row["event"] == _FORCE_PUSH
            ],
        )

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
    return PullRequest(
        number=int(item["number"]),
        url=get_text_field(item, "html_url"),
        text=get_text_field(item, "body"),
        author=get_text_field(item["user"], "login"),
        assignees=[get_text_field(user, "login") for user in item.get("assignees") or ()],
        head=item["head"]["sha"],
        merge_commit=get_text_field(item, "merge_commit_sha"),
        merged_at=datetime.fromisoformat(item["merged_at"]),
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
        elif item["commit_id"] != head or any(
            at <= datetime.fromisoformat(time) for time in changes
        ):
            problem = problem or ReviewProblem.CHANGED_AFTER_APPROVAL
        reviews.append(Review(item["user"]["login"], at, problem))
    return reviews


def _parse_file(item: dict[str, Any]) -> Patch:
    return parse_file(
        item["filename"],
        item.get("patch") or "",
        old_path=get_text_field(item, "previous_filename"),
        blob=get_text_field(item, "sha"),
        is_deleted=item["status"] == "removed",
    )
