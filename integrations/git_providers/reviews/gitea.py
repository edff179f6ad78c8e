"""Reviews at Gitea and Forgejo, whose API resembles GitHub's.

Sources: their ``/api/swagger`` and ``routers/api/v1/repo/collaborators.go``. ``repoGetCommitPullRequest``
finds a pull request by its merge commit only. Only administrators may query another user's permission.
Otherwise a writer is recognized by two signs: an ``official`` review, which a reader on the branch's
approval list has too, and being a possible assignee, which a reader in an organization is too.
"""

from collections.abc import Iterator, Sequence
from datetime import datetime
from functools import cached_property
from operator import itemgetter
from typing import Any

import orjson

from integrations.git_providers.base import ProviderCommit, get_text_field
from integrations.git_providers.client import AccessDenied, ResourceNotFound
from integrations.git_providers.providers.gitea import FORGE, PAGE_SIZE
from integrations.git_providers.providers.github import parse_commit
from integrations.git_providers.reviews.github import GitHubReader, parse_merged_pull, parse_reviews
from integrations.git_providers.reviews.patches import Patch, parse_git_diff
from integrations.git_providers.reviews.reader import PullRequest, Push, ReviewActivity
from integrations.git_providers.reviews.trees import compare_trees
from releases.contents.code_reviews import ReviewProblem


class GiteaReader(GitHubReader):
    """Needs the scopes ``read:repository`` and ``read:issue``."""

    provider = FORGE
    access_hint = "Use a valid token with the scopes read:repository and read:issue."
    page_parameter = "limit"
    page_size = PAGE_SIZE
    _official: frozenset[str] = frozenset()

    def is_last_page(self, page: list[Any], size: int) -> bool:
        """A server can have a lower page limit, and removes hidden items after paginating."""
        return not page

    def fetch_pull_requests(self, commit: str) -> list[PullRequest]:
        try:
            item = self.get_once(f"/commits/{commit}/pull")
        except ResourceNotFound:
            return []
        return [parse_merged_pull(item)] if item["merged"] else []

    def fetch_commits(self, pull: PullRequest) -> list[ProviderCommit]:
        """Unlike ``head.sha``, the list does not follow the branch after the merge."""
        return [parse_commit(item) for item in self.fetch_all(f"/pulls/{pull.number}/commits")]

    def fetch_activity(
        self, pull: PullRequest, commits: Sequence[ProviderCommit], log: Sequence[Push]
    ) -> ReviewActivity:
        head = commits[0].id
        events = self._fetch_timeline(pull)
        changes = [row["created_at"] for row in events if row["type"] == "change_target_branch"]
        reviews = self.fetch_all(f"/pulls/{pull.number}/reviews")
        # ``submitted_at`` is the time of the first draft comment (``services/convert/pull_review.go``).
        submitted = {
            row["review_id"]: row["created_at"] for row in events if row["type"] == "review"
        }
        for review in reviews:
            review["submitted_at"] = submitted.get(review["id"], review["submitted_at"])
        self._official = frozenset(
            get_text_field(row["user"], "login") for row in reviews if row["official"]
        )
        push_events = [row for row in events if row["type"] == "pull_push"]
        pushes = [_parse_push(row) for row in push_events]
        if not any(head in row["body"] for row in push_events):
            # Gitea omits a push that is merged within seconds. The reviewer may have made it.
            pushes.append(Push("", pull.merged_at))
        return ReviewActivity(parse_reviews(reviews, head, changes), pushes, has_all_pushes=True)

    def fetch_merged_by(self, pull: PullRequest) -> str:
        return pull.merged_by

    def _fetch_push_log(self, branch: str) -> Iterator[Push]:
        """A new branch has an empty entry before its first push (``services/repository/push.go``)."""
        for page in self.fetch_pages("/activities/feeds"):
            if not page:
                return
            for row in sorted(page, key=itemgetter("id"), reverse=True):
                if row["op_type"] == "commit_repo":
                    data = orjson.loads(row["content"] or "{}")
                    ends = get_text_field(data, "CompareURL").rpartition("/")[2]
                    yield Push(
                        get_text_field(row["act_user"], "login"),
                        datetime.fromisoformat(row["created"]),
                        before=ends.partition("...")[0],
                        after=get_text_field(data.get("HeadCommit"), "Sha1"),
                        branch=row["ref_name"].removeprefix("refs/heads/"),
                    )

    def fetch_range_patch(self, base: str, head: str) -> Patch:
        return compare_trees(self, base, head)

    def _fetch_timeline(self, pull: PullRequest) -> list[Any]:
        """Read past the merge, because an earlier page of only code comments is empty too.

        See ``routers/api/v1/repo/issue_comment.go``. Without a page number, some versions return
        everything and others the first page (``routers/api/v1/utils/page.go``).
        """
        events: list[Any] = []
        for page in self.fetch_pages(f"/issues/{pull.number}/timeline"):
            events += page
            if not page and any(row["type"] == "merge_pull" for row in events):
                break
        return events

    def _probe_access(self) -> None:
        self.client.get("/issues", limit=1)

    def check_reviewer(self, login: str) -> ReviewProblem | None:
        if login in self._official and login in self._assignees:
            return None
        try:
            return super().check_reviewer(login)
        except AccessDenied:
            return ReviewProblem.NO_WRITE_ACCESS

    @cached_property
    def _assignees(self) -> set[str]:
        return {user["login"] for user in self.client.get("/assignees")}

    def fetch_pull_patch(self, pull: PullRequest) -> Patch:
        return parse_git_diff(self.client.get_content(f"/pulls/{pull.number}.diff"))

    def fetch_commit_patch(self, commit: str) -> Patch:
        return parse_git_diff(self.client.get_content(f"/git/commits/{commit}.diff"))


def _parse_push(event: dict[str, Any]) -> Push:
    """A force push lists only the old and the new head."""
    data = orjson.loads(event["body"] or "{}")
    commits = None if data.get("is_force_push") else data.get("commit_ids")
    return Push(
        get_text_field(event["user"], "login"),
        datetime.fromisoformat(event["created_at"]),
        commits=frozenset(commits or ()),
    )
