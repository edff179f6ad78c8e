"""Adapter for Gitea and Forgejo, which share an API.

Source: their ``/api/swagger``. ``repoCompareDiff`` returns all commits, newest first.
``repoListPullRequests`` returns null for unreadable entries, and at most 50 per page by default.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from integrations.forges.calls import Calls
from integrations.forges.forge import (
    MOST_COMMITS,
    MOST_PAGES,
    Forge,
    Merged,
    Span,
    parts_of,
    text_of,
)
from integrations.forges.known.github import change_of, merged_of

PAGE: Final = 50


class Gitea(Forge):
    """The last two path segments identify a repository; earlier ones are the install prefix."""

    name = "gitea"
    title = "Gitea or Forgejo"
    hosts = ("gitea", "forgejo", "codeberg.org")

    def home(self, url: str) -> str:
        """Return the repository's URL under ``/api/v1``."""
        host, path = parts_of(url)
        if len(path) < 2:  # noqa: PLR2004 -- owner and name
            return ""
        return "/".join([host, *path[:-2], "api/v1/repos", *path[-2:]])

    def headers(self, token: str) -> Mapping[str, str]:
        """Use the ``token`` authorization scheme."""
        return {"authorization": f"token {token}"} if token else {}

    def span(self, client: Calls, base: str, head: str) -> Span:
        """Compare without the expensive per-commit details."""
        without_details = {"files": "false", "verification": "false", "stat": "false"}
        payload = client.get(f"/compare/{base}...{head}", **without_details)
        commits = [change_of(item) for item in payload.get("commits") or ()]
        return Span(commits[:MOST_COMMITS], len(commits))

    def commit(self, client: Calls, commit: str) -> Any:
        """Fetch a commit by SHA."""
        return client.get(
            f"/git/commits/{commit}", files="false", verification="false", stat="false"
        )

    def merged(self, client: Calls, since: str) -> Iterable[Merged]:
        """List closed pull requests, skipping unmerged ones."""
        for number in range(1, 2 * MOST_PAGES + 1):
            payload = client.get(
                "/pulls", state="closed", sort="recentupdate", limit=PAGE, page=number
            )
            yield from (merged_of(item) for item in payload if item and item.get("merged"))
            if not payload or text_of(payload[-1], "updated_at") < since:
                return


FORGE: Final = Gitea()
