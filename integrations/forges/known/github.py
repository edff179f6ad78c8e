"""Adapter for GitHub and GitHub Enterprise Server.

Source: docs.github.com. "Compare two commits" returns commits oldest first, up to 250 unpaginated
or 100 per page, with the changed files on the first page. In "Get a pull request",
``merge_commit_sha`` is the merge commit, the squashed commit or the last rebased commit.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from audit.parts import part_of
from common import github
from integrations.forges.calls import Calls
from integrations.forges.forge import (
    MOST_COMMITS,
    MOST_PAGES,
    Change,
    Forge,
    Merged,
    Span,
    parts_of,
    text_of,
)

PAGE: Final = 100


class GitHub(Forge):
    """Repositories are identified by two path segments: owner and name."""

    name = "github"
    title = "GitHub"
    hosts = ("github", "ghe.com")

    def home(self, url: str) -> str:
        """Use the API host for github.com, or ``/api/v3`` for Enterprise Server."""
        host, path = parts_of(url)
        if len(path) != 2:  # noqa: PLR2004 -- owner and name
            return ""
        return f"{github.api_url(host)}/repos/{'/'.join(path)}"

    def headers(self, token: str) -> Mapping[str, str]:
        """Include the API version that this adapter targets."""
        return github.api_headers(token)

    def span(self, client: Calls, base: str, head: str) -> Span:
        """Read the last pages, which contain the newest commits."""

        def page(number: int) -> dict[str, Any]:
            payload = client.get(f"/compare/{base}...{head}", per_page=PAGE, page=number)
            return payload if isinstance(payload, dict) else {}

        first = page(1)
        count = int(first.get("total_commits") or 0)
        last = -(-count // PAGE)
        numbers = range(max(last - MOST_COMMITS // PAGE, 0) + 1, last + 1)
        pages = [first if number == 1 else page(number) for number in numbers]
        payload = [change_of(item) for result in pages for item in result.get("commits", ())]
        return Span(payload[::-1], count)

    def commit(self, client: Calls, commit: str) -> Any:
        """Fetch a commit by SHA."""
        return client.get(f"/commits/{commit}")

    def merged(self, client: Calls, since: str) -> Iterable[Merged]:
        """List closed pull requests, skipping unmerged ones."""
        for number in range(1, MOST_PAGES + 1):
            payload = client.get(
                "/pulls",
                state="closed",
                sort="updated",
                direction="desc",
                per_page=PAGE,
                page=number,
            )
            yield from (merged_of(item) for item in payload if item.get("merged_at"))
            if len(payload) < PAGE or text_of(payload[-1], "updated_at") < since:
                return


def change_of(payload: dict[str, Any]) -> Change:
    """Parse a commit in the format of GitHub and Gitea."""
    commit = part_of(payload, "commit")
    committed_at = text_of(part_of(commit, "committer"), "date")
    return Change(text_of(payload, "sha"), text_of(commit, "message"), committed_at)


def merged_of(payload: dict[str, Any]) -> Merged:
    """Parse a pull request in the format of GitHub and Gitea."""
    commits = {text_of(payload, "merge_commit_sha"), text_of(part_of(payload, "head"), "sha")}
    return Merged(
        name=f"#{payload.get('number')}",
        title=text_of(payload, "title"),
        text=text_of(payload, "body"),
        url=text_of(payload, "html_url"),
        commits=frozenset(commits - {""}),
    )


FORGE: Final = GitHub()
