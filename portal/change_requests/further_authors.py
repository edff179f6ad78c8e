"""The authors whom the table of a release's versions may not show."""

from collections import defaultdict
from typing import Final, NamedTuple

from catalog.models import User
from portal.change_requests.detail import ChangeRequestDetail
from releases.contents.stored_summary import get_summary

_MAX_COMMITS: Final = 3


class AuthorRow(NamedTuple):
    source: str
    names: list[str]
    commits: list[str]
    more_commits: int


def build_further_authors(detail: ChangeRequestDetail) -> list[AuthorRow]:
    """Return a row for the commits outside the versions' lists, and one for the Git provider."""
    summary = get_summary(detail.change_request)
    if summary is None:
        return []
    rows = []
    by_source = defaultdict(list)
    for commit in detail.commits.new if summary.further_commits else ():
        if commit.id in summary.further_commits:
            by_source[", ".join(commit.artifacts)].append(commit)
    for source, commits in by_source.items():
        names = [name for commit in commits for name in commit.authors]
        rows.append(_build_row(f"Commits of {source}", names, [row.id for row in commits]))
    if summary.provider_commits:
        users = User.objects.filter(pk__in=[pk for pk, _ in summary.provider_commits])
        ids = [commit for _, commit in summary.provider_commits]
        rows.append(_build_row("Git provider", [user.display_name for user in users], ids))
    return rows


def _build_row(source: str, names: list[str], commits: list[str]) -> AuthorRow:
    distinct = list(dict.fromkeys(commits))
    return AuthorRow(
        source, sorted(set(names)), distinct[:_MAX_COMMITS], len(distinct[_MAX_COMMITS:])
    )
