"""Adapter for GitHub and GitHub Enterprise Server.

Source: docs.github.com. "Compare two commits" returns commits oldest first, up to 250 unpaginated
or 100 per page, with the changed files on the first page. In "Get a pull request",
``merge_commit_sha`` is the merge commit, the squashed commit or the last rebased commit.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from audit.parts import get_facts_section
from common import github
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


class GitHub(GitProvider):
    """Repositories are identified by two path segments: owner and name."""

    name = "github"
    title = "GitHub"
    hosts = ("github", "ghe.com")

    def get_api_url(self, url: str) -> str:
        """Use the API host for github.com, or ``/api/v3`` for Enterprise Server."""
        host, path = split_repository_url(url)
        if len(path) != 2:  # noqa: PLR2004 -- owner and name
            return ""
        return f"{github.get_github_api_url(host)}/repos/{'/'.join(path)}"

    def get_headers(self, token: str) -> Mapping[str, str]:
        """Include the API version that this adapter targets."""
        return github.build_github_headers(token)

    def fetch_commit_range(self, client: RepositoryClient, base: str, head: str) -> CommitRange:
        """Read the last pages, which contain the newest commits."""

        def page(number: int) -> dict[str, Any]:
            payload = client.get(f"/compare/{base}...{head}", per_page=PAGE_SIZE, page=number)
            return payload if isinstance(payload, dict) else {}

        first = page(1)
        count = int(first.get("total_commits") or 0)
        last = -(-count // PAGE_SIZE)
        numbers = range(max(last - MAX_COMMITS // PAGE_SIZE, 0) + 1, last + 1)
        pages = [first if number == 1 else page(number) for number in numbers]
        payload = [parse_commit(item) for result in pages for item in result.get("commits", ())]
        return CommitRange(payload[::-1], count)

    def fetch_commit(self, client: RepositoryClient, commit: str) -> Any:
        return client.get(f"/commits/{commit}")

    def fetch_path_history(
        self, client: RepositoryClient, head: str, path: str, page: int
    ) -> list[str]:
        payload = client.get("/commits", sha=head, path=path, per_page=PAGE_SIZE, page=page)
        return [get_text_field(item, "sha") for item in payload]

    def fetch_commit_pull_requests(
        self, client: RepositoryClient, commit: str
    ) -> Iterable[MergedPullRequest]:
        """See "List pull requests associated with a commit"."""
        payload = client.get(f"/commits/{commit}/pulls")
        return [parse_pull_request(item) for item in payload if item.get("merged_at")]

    def fetch_merged_pull_requests(
        self, client: RepositoryClient, since: str
    ) -> Iterable[MergedPullRequest]:
        """List closed pull requests, skipping unmerged ones."""
        for number in range(1, MAX_PAGES + 1):
            payload = client.get(
                "/pulls",
                state="closed",
                sort="updated",
                direction="desc",
                per_page=PAGE_SIZE,
                page=number,
            )
            yield from (parse_pull_request(item) for item in payload if item.get("merged_at"))
            if len(payload) < PAGE_SIZE or get_text_field(payload[-1], "updated_at") < since:
                return


def parse_commit(payload: dict[str, Any]) -> ProviderCommit:
    """Parse a commit in the format of GitHub and Gitea."""
    commit = get_facts_section(payload, "commit")
    committed_at = get_text_field(get_facts_section(commit, "committer"), "date")
    is_signed = get_facts_section(commit, "verification").get("verified")
    is_from_web = is_signed and get_text_field(payload.get("committer"), "login") == "web-flow"
    return ProviderCommit(
        get_text_field(payload, "sha"),
        get_text_field(commit, "message"),
        committed_at,
        tuple(get_text_field(parent, "sha") for parent in payload.get("parents") or ()),
        tuple(
            {
                "email": get_text_field(commit.get(role), "email"),
                "login": get_text_field(payload.get(role), "login"),
            }
            for role in ("author", "committer")
        ),
        get_text_field(payload.get("author"), "login") if is_from_web else "",
    )


def parse_pull_request(payload: dict[str, Any]) -> MergedPullRequest:
    """Parse a pull request in the format of GitHub and Gitea."""
    commits = {
        get_text_field(payload, "merge_commit_sha"),
        get_text_field(get_facts_section(payload, "head"), "sha"),
    }
    return MergedPullRequest(
        name=f"#{payload.get('number')}",
        title=get_text_field(payload, "title"),
        text=get_text_field(payload, "body"),
        url=get_text_field(payload, "html_url"),
        commits=frozenset(commits - {""}),
        author=get_text_field(payload.get("user"), "login"),
    )


FORGE: Final = GitHub()
