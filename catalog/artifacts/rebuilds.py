"""Rebuilds: other content for the same label and commit (docs/integrations/ci-pipelines.md)."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from typing import Final, NamedTuple

from django.db.models import QuerySet

from catalog.artifacts.authors import merge_authors
from catalog.artifacts.claims import has_claimed_source
from catalog.artifacts.rebuild_labels import BuildLabel, is_build_of, parse_build_label
from catalog.models import ArtifactVersion, CommitList, Project, User

_RANGE_FIELDS: Final = ("authors_since", "registered_since", "starting_commit", "source_paths")


class BuildOrigin(NamedTuple):
    """Who made an artifact version or a release."""

    label: str
    is_from_ci: bool
    credential: tuple[int, Sequence[int]]
    """The account's ID, and the confirmations that it awaits."""


def select_usable_builds[Build](
    builds: Sequence[Build], get_origin: Callable[[Build], BuildOrigin], caller: User
) -> list[Build]:
    """Return confirmed CI's builds and the caller's own or, without any, those of the first builder."""
    origins = {build: get_origin(build) for build in builds}
    own = (caller.pk, list(caller.confirmation_ids))
    first = [row.credential for row in origins.values() if not parse_build_label(row.label).number]
    usable = [build for build, row in origins.items() if row.is_from_ci or row.credential == own]
    return usable or [build for build, row in origins.items() if row.credential in first]


def get_version_origin(version: ArtifactVersion) -> BuildOrigin:
    credential = (version.registered_by_id, version.confirmation_ids)
    return BuildOrigin(version.version, not has_claimed_source(version), credential)


def get_next_label(base: str, used: Iterable[str], *, after: Iterable[str]) -> BuildLabel:
    """Return the first unused label after some builds. Other people's labels only use up their number."""
    taken = {parse_build_label(label).number for label in used}
    number = max((parse_build_label(label).number + 1 for label in after), default=0)
    while number in taken:
        number += 1
    return BuildLabel(base, number)


def load_builds(label: str) -> QuerySet[ArtifactVersion]:
    """Return the builds of a label, oldest first. Filter them by artifact or project."""
    versions = ArtifactVersion.objects.filter(is_build_of(parse_build_label(label).base))
    return versions.select_related("artifact", "registered_by").order_by("pk")


def find_current_rebuilds(
    project: Project, label: str, caller: User, build_url: str = ""
) -> list[ArtifactVersion]:
    """Return each artifact's newest build, preferably from the given run, if it is a rebuild."""
    by_artifact = defaultdict(list)
    for version in load_builds(label).filter(artifact__project=project):
        by_artifact[version.artifact_id].append(version)
    current = []
    for builds in by_artifact.values():
        usable = select_usable_builds(builds, get_version_origin, caller)
        current += ([row for row in usable if build_url and row.build_url == build_url] or usable)[
            -1:
        ]
    return [version for version in current if version.version != label]


def find_earlier_builds(version: ArtifactVersion) -> list[ArtifactVersion]:
    """Return the earlier builds of its label and commit. Runs a query only for a rebuild."""
    if not (version.commit and parse_build_label(version.version).number):
        return []
    builds = load_builds(version.version).filter(artifact=version.artifact_id)
    return list(builds.filter(commit=version.commit, pk__lt=version.pk))


def inherit_history(
    rebuild: ArtifactVersion, history: CommitList, previous: ArtifactVersion
) -> None:
    """Give an unsaved rebuild the authors and commits of the previous build.

    A claim can add authors to those that CI reported, but never supplies CI's history.
    """
    is_weaker = has_claimed_source(previous) and not has_claimed_source(rebuild)
    if is_weaker and not rebuild.authors:
        return
    stored = CommitList.objects.filter(version=previous).first()
    has_history = rebuild.authors or history.commits or history.other_commits
    if not is_weaker and (stored or not has_history):
        for name in _RANGE_FIELDS:
            setattr(rebuild, name, getattr(previous, name))
        if stored:
            history.commits, history.other_commits = stored.commits, stored.other_commits
            history.changed_paths = stored.changed_paths
            history.outside_commits = stored.outside_commits or history.outside_commits
    rebuild.authors = merge_authors(previous.authors, rebuild.authors)
    rebuild.authors_named_by = previous.authors_named_by
    rebuild.repository = rebuild.repository or previous.repository
