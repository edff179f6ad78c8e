"""The commits between the versions deployed in an environment and those in a release."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final
from urllib.parse import quote, urlsplit

from catalog.models import ArtifactVersion
from common.hooks import Hook
from releases.contents.included_versions import IncludedVersion, compare_versions
from releases.contents.version_graph import VersionGraph, walk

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
        notes: messages about commits and pull requests that are missing.
        starts: the notes that only say that a complete list starts at the running commit.
        compare_links: the URL of each range at the Git provider → its label.
        claimed_ranges: artifacts with commits from CI whose range starts or ends at a claimed commit.
        reverted: the IDs of the commits that a new commit undoes, according to CI.
    """

    new: list[Commit] = field(default_factory=list)
    taken_back: list[Commit] = field(default_factory=list)
    merged: list[Reference] = field(default_factory=list)
    tickets: list[Reference] = field(default_factory=list)
    unlisted: list[str] = field(default_factory=list)
    paths: dict[str, list[str]] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    starts: set[str] = field(default_factory=set)
    compare_links: dict[str, str] = field(default_factory=dict)
    claimed_ranges: set[str] = field(default_factory=set)
    reverted: set[str] = field(default_factory=set)

    def add_compare_link(self, repository: str, base: str, head: str) -> None:
        url = _build_url(repository, f"compare/{quote(base, safe='')}...{quote(head, safe='')}")
        if url and base and head and base != head:
            self.compare_links[url] = f"{base[:8]}…{head[:8]}"

    def including(
        self, entries: Iterable[Mapping[str, Any]], repository: str, name: str
    ) -> ReleaseCommits:
        """Return a copy with the commits of something that is not an artifact."""
        commits = {row.id: replace(row, artifacts=list(row.artifacts)) for row in self.new}
        _add_commits(commits, entries, repository, name)
        return replace(self, new=list(commits.values()))

    @property
    def is_incomplete(self) -> bool:
        return bool(self.unlisted) or not self.starts.issuperset(self.notes)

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


CommitProvider = Callable[
    [ReleaseCommits, Sequence[tuple[ArtifactVersion, int | None]]], ReleaseCommits
]

COMMIT_PROVIDER: Final = Hook[Callable[[int], CommitProvider]]("commit provider")
"""Returns, for a project's ID, the function that adds what its Git providers know about the commits."""


def get_commits_between(
    steps: Iterable[tuple[ArtifactVersion, int | None]],
    environment_id: int | None = None,
    graph: VersionGraph | None = None,
) -> ReleaseCommits:
    """Return the commits for pairs of (new version, ID of the deployed version); at most four queries."""
    pairs = [(version, deployed_id) for version, deployed_id in steps if version.pk != deployed_id]
    if graph is None or not graph.covers(pairs):
        graph = VersionGraph(pairs)
    commits = ReleaseCommits()
    forward = []
    for version, deployed_id in pairs:
        node = graph.get_original(version.pk)
        base = graph.get_original(deployed_id) if deployed_id else None
        is_original = node.pk == version.pk
        if (
            base is None
            or base.digest != node.digest
            or (is_original and base.commit != node.commit)
        ):
            commits.add_compare_link(version.repository, base.commit if base else "", node.commit)
            forward.append((node.pk, base.pk if base else None))
    added, removed = _compare_both_ways(graph, forward, environment_id)
    claimed = {
        node.artifact_id
        for version, pk in pairs
        for node in (graph.nodes[version.pk], graph.nodes[pk or version.pk])
        if node.is_claim
    }
    commits.claimed_ranges = {
        row.version.artifact.name
        for row in added
        if row.node.artifact_id in claimed and row.commits and not row.node.is_claim
    }
    for row in added:
        _describe_limits(commits, row)
    new = _collect_commits(added)
    commits.new, commits.reverted = list(new.values()), _find_reverted(added)
    commits.taken_back = [row for key, row in _collect_commits(removed).items() if key not in new]
    return commits


def _compare_both_ways(
    graph: VersionGraph, forward: list[tuple[int, int | None]], environment_id: int | None
) -> tuple[list[IncludedVersion], list[IncludedVersion]]:
    """Return the versions that are added, and those that are removed."""
    backward = [(theirs, ours) for ours, theirs in forward if theirs]
    added: list[IncludedVersion] = []
    removed: list[IncludedVersion] = []
    ranges = [*forward, *backward]
    for pair, difference in zip(
        ranges, compare_versions(graph, ranges, environment_id), strict=True
    ):
        theirs_id = pair[1]
        # A downgrade adds nothing, and an upgrade removes nothing, also if the order is only assumed.
        if pair in forward and not difference.is_assumed_deployed:
            added += difference.included
        elif pair in backward and theirs_id:
            retained = walk([graph.nodes[theirs_id]], lambda node: node.parents)
            removed += [row for row in difference.included if row.node not in retained]
    return added, removed


def _describe_limits(commits: ReleaseCommits, row: IncludedVersion) -> None:
    """Record why the version's commits may not be all that it adds."""
    version, name = row.version, row.version.artifact.name
    if version.source_paths:
        commits.paths[name] = sorted({*commits.paths.get(name, ()), *version.source_paths})
    if row.is_deployed:
        return
    if not row.node.has_list:
        commits.unlisted += [] if name in commits.unlisted else [name]
    elif row.is_truncated:
        commits.notes.append(f"Only {len(row.listed)} commits of {version} are listed.")
    elif row.names_running_commit or row.omits_earlier_commits:
        base = row.node.base or row.node.start
        commits.notes.append(f"The commits of {name} up to {base[:8]} are not listed.")
        if row.names_running_commit and row.node.is_exact:
            commits.starts.add(commits.notes[-1])


def _find_reverted(rows: Iterable[IncludedVersion]) -> set[str]:
    """Go from the newest commit to the oldest, because a revert can be reverted too."""
    reverted = set[str]()
    for row in sorted(rows, key=lambda row: -row.node.pk):
        if row.node.is_claim:
            return reverted
        for entry in row.commits:
            if entry["id"] not in reverted:
                reverted.update(entry.get("reverts", ()))
    return reverted


def _collect_commits(rows: Iterable[IncludedVersion]) -> dict[str, Commit]:
    """Return the commits by ID. CI's record of a commit takes precedence over a claim."""
    commits: dict[str, Commit] = {}
    for row in sorted(rows, key=lambda row: (row.node.is_claim, -row.node.pk)):
        _add_commits(commits, row.commits, row.version.repository, row.version.artifact.name)
    return commits


def _add_commits(
    commits: dict[str, Commit], commit_list: Iterable[Mapping[str, Any]], repository: str, name: str
) -> None:
    for entry in commit_list:
        commit = commits.setdefault(
            entry["id"], Commit(entry["id"], entry["title"], repository, get_author_names(entry))
        )
        if name not in commit.artifacts:
            commit.artifacts.append(name)


def get_author_names(commit: Mapping[str, Any]) -> list[str]:
    return [
        author.get("name") or author.get("login") or author.get("email", "")
        for author in commit.get("authors", ())
    ]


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
