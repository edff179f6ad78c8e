"""Adapter for GitLab.

Sources: docs.gitlab.com, "Repositories API", and ``lib/api``. A comparison returns all commits,
oldest first, or 404 if either commit is missing. A merge request's ``merge_commit_sha`` and
``squash_commit_sha`` are null unless that merge method was used; ``sha`` covers fast-forward
merges.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final
from urllib.parse import quote

from integrations.git_providers.base import (
    MAX_COMMITS,
    MAX_PAGES,
    CommitRange,
    GitProvider,
    MergedPullRequest,
    ProviderCommit,
    get_text_field,
    split_repository_url,
)
from integrations.git_providers.client import RepositoryClient

PAGE_SIZE: Final = 100


class GitLab(GitProvider):
    """Groups can be nested, so a project path can have any number of segments."""

    name = "gitlab"
    title = "GitLab"
    hosts = ("gitlab",)
    pull_request_term = "merge request"
    reference_prefix = "!"

    def get_api_url(self, url: str) -> str:
        return build_api_url(url)

    def get_headers(self, token: str) -> Mapping[str, str]:
        """Accept a personal, project or group access token."""
        return {"private-token": token} if token else {}

    def fetch_commit_range(self, client: RepositoryClient, base: str, head: str) -> CommitRange:
        payload = client.get("/repository/compare", **{"from": base, "to": head})
        commits = [parse_commit(item) for item in payload.get("commits") or ()]
        return CommitRange(commits[::-1][:MAX_COMMITS], len(commits))

    def fetch_commit(self, client: RepositoryClient, commit: str) -> Any:
        return client.get(f"/repository/commits/{commit}")

    def fetch_path_history(
        self, client: RepositoryClient, head: str, path: str, page: int
    ) -> list[str]:
        payload = client.get(
            "/repository/commits", ref_name=head, path=path, per_page=PAGE_SIZE, page=page
        )
        return [get_text_field(item, "id") for item in payload]

    def fetch_commit_pull_requests(
        self, client: RepositoryClient, commit: str
    ) -> Iterable[MergedPullRequest]:
        """See "List merge requests associated with a commit" in the Commits API."""
        payload = client.get(f"/repository/commits/{commit}/merge_requests")
        return [_parse_merge_request(item) for item in payload if item.get("state") == "merged"]

    def fetch_merged_pull_requests(
        self, client: RepositoryClient, since: str
    ) -> Iterable[MergedPullRequest]:
        params = {
            "state": "merged",
            "order_by": "updated_at",
            "sort": "desc",
            "updated_after": since,
        }
        for number in range(1, MAX_PAGES + 1):
            payload = client.get("/merge_requests", **params, per_page=PAGE_SIZE, page=number)
            yield from map(_parse_merge_request, payload)
            if len(payload) < PAGE_SIZE:
                return


def build_api_url(url: str, gitlab_url: str = "") -> str:
    """Encode the whole project path as one URL segment. It starts after GitLab's own URL."""
    host, path = split_repository_url(url.partition("/-/")[0])
    path = path[len(split_repository_url(gitlab_url)[1]) :]
    if len(path) < 2:  # noqa: PLR2004 -- group and project
        return ""
    return f"{gitlab_url or host}/api/v4/projects/{quote('/'.join(path), safe='')}"


def parse_commit(payload: dict[str, Any]) -> ProviderCommit:
    return ProviderCommit(
        get_text_field(payload, "id"),
        get_text_field(payload, "message"),
        get_text_field(payload, "committed_date"),
        tuple(payload.get("parent_ids") or ()),
        tuple(
            {"email": get_text_field(payload, name)} for name in ("author_email", "committer_email")
        ),
    )


def _parse_merge_request(payload: dict[str, Any]) -> MergedPullRequest:
    commits = {
        get_text_field(payload, name) for name in ("merge_commit_sha", "squash_commit_sha", "sha")
    }
    return MergedPullRequest(
        name=f"!{payload.get('iid')}",
        title=get_text_field(payload, "title"),
        text=get_text_field(payload, "description"),
        url=get_text_field(payload, "web_url"),
        commits=frozenset(commits - {""}),
        author=get_text_field(payload.get("author"), "username"),
    )


FORGE: Final = GitLab()
