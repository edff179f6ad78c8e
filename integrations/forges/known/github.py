"""GitHub, also an Enterprise Server's.

docs.github.com, "Compare two commits": ``git log BASE..HEAD`` the other way round, 250 commits without pages
and at most 100 on each with them; the changed files come with the first page. "Get a pull request":
``merge_commit_sha`` is the merge, the squashed commit, or the last of those that were rebased.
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
    """Two parts of a path are a repository."""

    name = "github"
    title = "GitHub"
    hosts = ("github", "ghe.com")

    def home(self, address: str) -> str:
        """Its own host has the interface beside it, an Enterprise Server below ``/api/v3``."""
        host, path = parts_of(address)
        if len(path) != 2:  # noqa: PLR2004 -- owner and name
            return ""
        return f"{github.api_url(host)}/repos/{'/'.join(path)}"

    def headers(self, token: str) -> Mapping[str, str]:
        """Name the version of the interface that this was written for."""
        return github.api_headers(token)

    def span(self, calls: Calls, base: str, head: str) -> Span:
        """Read the last pages: the newest commits stand there."""

        def page(number: int) -> dict[str, Any]:
            found = calls.get(f"/compare/{base}...{head}", per_page=PAGE, page=number)
            return found if isinstance(found, dict) else {}

        first = page(1)
        count = int(first.get("total_commits") or 0)
        last = -(-count // PAGE)
        numbers = range(max(last - MOST_COMMITS // PAGE, 0) + 1, last + 1)
        pages = [first if number == 1 else page(number) for number in numbers]
        found = [change_of(each) for one in pages for each in one.get("commits", ())]
        return Span(found[::-1], count)

    def commit(self, calls: Calls, commit: str) -> Any:
        """By its SHA."""
        return calls.get(f"/commits/{commit}")

    def merged(self, calls: Calls, since: str) -> Iterable[Merged]:
        """Closed ones include those that were never merged."""
        for number in range(1, MOST_PAGES + 1):
            found = calls.get(
                "/pulls",
                state="closed",
                sort="updated",
                direction="desc",
                per_page=PAGE,
                page=number,
            )
            yield from (merged_of(each) for each in found if each.get("merged_at"))
            if len(found) < PAGE or text_of(found[-1], "updated_at") < since:
                return


def change_of(found: dict[str, Any]) -> Change:
    """Return a commit as GitHub and Gitea write it."""
    commit = part_of(found, "commit")
    at = text_of(part_of(commit, "committer"), "date")
    return Change(text_of(found, "sha"), text_of(commit, "message"), at)


def merged_of(found: dict[str, Any]) -> Merged:
    """Return a pull request as GitHub and Gitea write it."""
    commits = {text_of(found, "merge_commit_sha"), text_of(part_of(found, "head"), "sha")}
    return Merged(
        name=f"#{found.get('number')}",
        title=text_of(found, "title"),
        text=text_of(found, "body"),
        url=text_of(found, "html_url"),
        commits=frozenset(commits - {""}),
    )


FORGE: Final = GitHub()
