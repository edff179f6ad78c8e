"""The commits between the versions deployed in an environment and those in a release."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final
from urllib.parse import quote, urlsplit

import orjson

from catalog.models import ArtifactVersion
from common.db.raw_sql import fetch_rows
from releases.contents.included_versions import INCLUDED_VERSIONS_SQL

MAX_VERSIONS: Final = 100
"""Only this many of the newest skipped versions are read."""

_COMMITS_SQL: Final = f"""
WITH RECURSIVE {INCLUDED_VERSIONS_SQL}
SELECT n.item, v.repository, v.source_paths::text, l.commits::text, (
    SELECT base.commit FROM catalog_artifactversion base
    WHERE base.id = (%(theirs)s::bigint[])[array_position(%(ours)s::bigint[], n.item)]
)
FROM brought n JOIN catalog_artifactversion v USING (id)
LEFT JOIN catalog_commitlist l ON l.version_id = v.id
ORDER BY n.id DESC LIMIT {MAX_VERSIONS}
"""  # noqa: S608 -- composed of constants
_SSH_REMOTE: Final = re.compile(r"(?:ssh://)?(?:[^@/]+@)([^:/]+)(?::\d+)?[:/](.+)")
_MERGE_TITLE: Final = re.compile(
    r"Merge (?:branch |remote-tracking |tag |pull request #|[0-9a-f]{40} )"
)
_ISSUE_REFERENCE: Final = re.compile(r"(?<![\w&])#(\d{1,9})\b")


@dataclass
class Commit:
    """A commit and the artifacts that include it."""

    id: str
    title: str
    repository: str
    authors: list[str] = field(default_factory=list)
    artifacts: list[str] = field(default_factory=list)

    @property
    def short(self) -> str:
        """The abbreviated hash."""
        return self.id[:8]

    @property
    def url(self) -> str:
        """The commit's page at the Git provider; empty if the repository URL is unknown."""
        return _build_url(self.repository, f"commit/{quote(self.id, safe='')}")

    @property
    def title_parts(self) -> list[tuple[str, str]]:
        """The title as (text, URL) parts. A number such as #12 links to its pull request or issue."""
        parts, end = [], 0
        for match in _ISSUE_REFERENCE.finditer(self.title):
            parts.append((self.title[end : match.start()], ""))
            parts.append((match[0], _build_url(self.repository, f"issues/{match[1]}")))
            end = match.end()
        return [*parts, (self.title[end:], "")]


@dataclass(frozen=True)
class Reference:
    """A pull request or ticket that commits belong to, as reported by the Git provider.

    Attributes:
        name: the short reference, such as ``#12``.
        kind: the type of reference, in one or two words.
    """

    name: str
    title: str
    url: str
    kind: str


@dataclass
class ReleaseCommits:
    """The commits that a release adds and reverts.

    Attributes:
        merged: the pull requests of the new commits, if the Git provider reported them.
        tickets: the tickets that those pull requests reference.
        unlisted: artifacts whose commits CI did not report.
        paths: artifact name → the paths that some of its commits are limited to.
        notes: messages about data that the Git provider could not supply.
        compare_links: the URL of each range at the Git provider → its label.
    """

    new: list[Commit] = field(default_factory=list)
    taken_back: list[Commit] = field(default_factory=list)
    merged: list[Reference] = field(default_factory=list)
    tickets: list[Reference] = field(default_factory=list)
    unlisted: list[str] = field(default_factory=list)
    paths: dict[str, list[str]] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    compare_links: dict[str, str] = field(default_factory=dict)

    def add_compare_link(self, repository: str, base: str, head: str) -> None:
        url = _build_url(repository, f"compare/{quote(base, safe='')}...{quote(head, safe='')}")
        if url and base and head and base != head:
            self.compare_links[url] = f"{base[:8]}…{head[:8]}"

    @property
    def descriptive(self) -> list[Commit]:
        """The new commits whose titles say what changed: not merges, nor pull requests that repeat one."""
        titles = {commit.title for commit in self.new}
        return [
            commit
            for commit in self.new
            if commit.title.strip()
            and not _MERGE_TITLE.match(commit.title)
            and (commit.title.rpartition(" (")[0] or None) not in titles
        ]

    @property
    def limited_to(self) -> list[tuple[str, list[str]]]:
        """The items of ``paths``, sorted by artifact name."""
        return sorted(self.paths.items())


def get_commits_between(steps: Iterable[tuple[ArtifactVersion, int | None]]) -> ReleaseCommits:
    """Return the commits for pairs of (new version, ID of the deployed version); one query."""
    pairs = [(version, deployed_id) for version, deployed_id in steps if version.pk != deployed_id]
    if not pairs:
        return ReleaseCommits()
    ours = [version.pk for version, _ in pairs] + [
        deployed_id for _, deployed_id in pairs if deployed_id
    ]
    theirs = [deployed_id for _, deployed_id in pairs] + [
        version.pk for version, deployed_id in pairs if deployed_id
    ]
    names = {version.pk: version.artifact.name for version, _ in pairs}
    deployed_names = {
        deployed_id: version.artifact.name for version, deployed_id in pairs if deployed_id
    }
    commits = ReleaseCommits()
    new: dict[str, Commit] = {}
    taken_back: dict[str, Commit] = {}
    params = {"ours": ours, "theirs": theirs, "furthest": MAX_VERSIONS}
    rows = fetch_rows(_COMMITS_SQL, params)
    bases = {item: base for item, *_, base in rows}
    for version, _ in pairs:
        commits.add_compare_link(version.repository, bases.get(version.pk) or "", version.commit)
    for item, repository, paths, commit_list, _ in rows:
        name = names.get(item) or deployed_names[item]
        if item in names and (counted := orjson.loads(paths)):
            commits.paths[name] = sorted({*commits.paths.get(name, ()), *counted})
        if commit_list is None:
            commits.unlisted += [name] if item in names and name not in commits.unlisted else []
        else:
            _add_commits(
                new if item in names else taken_back, orjson.loads(commit_list), repository, name
            )
    commits.new = list(new.values())
    commits.taken_back = [commit for key, commit in taken_back.items() if key not in new]
    return commits


def _add_commits(
    commits: dict[str, Commit], commit_list: Iterable[Mapping[str, Any]], repository: str, name: str
) -> None:
    for entry in commit_list:
        authors = [
            author.get("name") or author.get("login") or author.get("email", "")
            for author in entry.get("authors", ())
        ]
        commit = commits.setdefault(
            entry["id"], Commit(entry["id"], entry["title"], repository, authors)
        )
        if name not in commit.artifacts:
            commit.artifacts.append(name)


def _build_url(repository: str, path: str) -> str:
    """Return a URL inside a repository, in the form used by GitHub, GitLab, Gitea and Forgejo."""
    base_url = build_repository_url(repository)
    if not base_url:
        return ""
    return f"{base_url}/-/{path}" if "gitlab" in urlsplit(base_url).netloc else f"{base_url}/{path}"


def build_repository_url(repository: str) -> str:
    """Return a repository's web URL from any of its remote URLs; empty if the URL is invalid."""
    if match := _SSH_REMOTE.fullmatch(repository):
        repository = f"https://{match[1]}/{match[2]}"
    try:
        url = urlsplit(repository)
    except ValueError:
        return ""
    if url.scheme not in {"http", "https"} or not url.hostname:
        return ""
    host = url.netloc.rpartition("@")[2]  # strip credentials
    return f"{url.scheme}://{host}{url.path.rstrip('/').removesuffix('.git')}"
