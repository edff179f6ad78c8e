"""Adapter for GitLab.

Sources: docs.gitlab.com, "Repositories API", and ``lib/api``. A comparison returns all commits,
oldest first, or 404 if either commit is missing. A merge request's ``merge_commit_sha`` and
``squash_commit_sha`` are null unless that merge method was used; ``sha`` covers fast-forward
merges.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final
from urllib.parse import quote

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


class GitLab(Forge):
    """Groups can be nested, so a project path can have any number of segments."""

    name = "gitlab"
    title = "GitLab"
    hosts = ("gitlab",)
    merges = "merge request"
    sign = "!"

    def home(self, url: str) -> str:
        """Encode the whole project path as one URL segment."""
        host, path = parts_of(url.partition("/-/")[0])
        if len(path) < 2:  # noqa: PLR2004 -- group and project
            return ""
        return f"{host}/api/v4/projects/{quote('/'.join(path), safe='')}"

    def headers(self, token: str) -> Mapping[str, str]:
        """Accept a personal, project or group access token."""
        return {"private-token": token} if token else {}

    def span(self, client: Calls, base: str, head: str) -> Span:
        """Fetch all commits in one request."""
        payload = client.get("/repository/compare", **{"from": base, "to": head})
        commits = [
            Change(text_of(item, "id"), text_of(item, "message"), text_of(item, "committed_date"))
            for item in payload.get("commits") or ()
        ]
        return Span(commits[::-1][:MOST_COMMITS], len(commits))

    def commit(self, client: Calls, commit: str) -> Any:
        """Fetch a commit by SHA."""
        return client.get(f"/repository/commits/{commit}")

    def merged(self, client: Calls, since: str) -> Iterable[Merged]:
        """List merged merge requests."""
        params = {
            "state": "merged",
            "order_by": "updated_at",
            "sort": "desc",
            "updated_after": since,
        }
        for number in range(1, MOST_PAGES + 1):
            payload = client.get("/merge_requests", **params, per_page=PAGE, page=number)
            yield from map(_merged_of, payload)
            if len(payload) < PAGE:
                return


def _merged_of(payload: dict[str, Any]) -> Merged:
    commits = {text_of(payload, name) for name in ("merge_commit_sha", "squash_commit_sha", "sha")}
    return Merged(
        name=f"!{payload.get('iid')}",
        title=text_of(payload, "title"),
        text=text_of(payload, "description"),
        url=text_of(payload, "web_url"),
        commits=frozenset(commits - {""}),
    )


FORGE: Final = GitLab()
