"""Decide which artifact each item of a report is, even if its digest is unknown."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final, NamedTuple
from urllib.parse import unquote

from catalog.artifacts.identity import has_any_digest
from catalog.models import Artifact, ArtifactKind, ArtifactVersion
from deployments.findings.sidecars import KNOWN_SIDECARS, is_in_repositories
from deployments.live_state.deployed_state import DeployedArtifact
from deployments.models.snapshot_source import SnapshotSource
from deployments.observation.objects import ObservedImage, ReportedKind

_MAX_LABEL_LENGTH: Final = 90


class FolderComparison(NamedTuple):
    """How a folder differs from the deployed version of an artifact, according to its host."""

    artifact: str
    total: int
    files: Sequence[Mapping[str, str]]
    """The ``change`` and ``path`` of the first differing files."""


class ReportedItem(NamedTuple):
    """An image, file or folder that a source has found."""

    digest: str = ""
    artifact: str = ""
    uri: str = ""
    files: Sequence[ReportedItem] = ()
    """The files of a folder."""
    other_digests: Sequence[str] = ()
    """Those of other manifests or indexes of the same image."""
    error: str = ""
    """Why the digest is missing, or covers only a part of the folder."""
    comparison: FolderComparison | None = None
    download_metadata: str = ""
    """A file that the digest of the folder omits, because model downloaders add it."""

    @property
    def repository(self) -> str:
        """Empty unless it is an image."""
        return get_repository(self.uri)

    @property
    def name(self) -> str:
        """The last part of its repository or path."""
        return unquote((self.repository or self.uri).rstrip("/").rpartition("/")[2])


class Attribution:
    """Attributes the items of one report, in two queries."""

    def __init__(
        self,
        source: SnapshotSource,
        items: Sequence[ReportedItem],
        approved: Mapping[str, DeployedArtifact],
        rollouts: Mapping[str, set[str]],
        sidecars: Collection[str],
    ) -> None:
        deployed = {digest for run in approved.values() for digest in run.digests}
        rolling = set[str]().union(*rollouts.values())
        items = [_choose_digest(item, deployed, rolling) for item in items]
        self.source, self.items, self.approved, self.sidecars = source, items, approved, sidecars
        artifacts = Artifact.objects.filter(project=source.environment.project_id)
        self.names = {name: row.name for row in artifacts for name in (row.display_name, row.name)}
        self.models = {row.name for row in artifacts if row.kind == ArtifactKind.MODEL}
        digests = {row.digest for item in items for row in (item, *item.files)}
        versions = ArtifactVersion.objects.filter(has_any_digest(digests), artifact__in=artifacts)
        self.registered: dict[str, set[str]] = defaultdict(set)
        for name, own, platforms in versions.values_list(
            "artifact__name", "digest", "platform_digests"
        ):
            for digest in (own, *platforms):
                self.registered[digest].add(name)
        self.earlier = {
            image.image: image.container
            for image in get_reported_images(source)
            if image.workload_kind == ReportedKind.ARTIFACT and image.image
        }

    def build_images(self) -> list[tuple[ObservedImage, ReportedItem]]:
        """Return each item as a part of a snapshot."""
        found = [(item, self._find_artifacts(item)) for item in self._expand_folders()]
        missing = set(self.source.artifacts).difference(*(names for _, names in found))
        # A new item that names no image repository can only be identified by what it has replaced.
        known = {
            row.digest
            for row in get_reported_images(self.source)
            if row.workload_kind == ReportedKind.OTHER
        }
        unnamed = [
            names
            for item, names in found
            if item.digest and not (names or item.repository or item.files or item.digest in known)
        ]
        if len(missing) == len(unnamed) == 1:
            unnamed[0].extend(missing)
        return [
            (image, self._check_metadata(item, [image.container]))
            for item, names in found
            for image in self._describe(item, names)
        ]

    def _check_metadata(self, item: ReportedItem, names: Collection[str]) -> ReportedItem:
        """Outside a model's folder, the paths of download metadata could hide any file."""
        if item.error or not item.download_metadata or not self.models.isdisjoint(names):
            return item
        return item._replace(
            error=f"{item.download_metadata} is not part of a folder's digest, and only a model is "
            "expected to have it. Remove it, or leave it out with --exclude."
        )

    def _expand_folders(self) -> Iterator[ReportedItem]:
        """A folder that contains artifacts stands for its files, unless it is a version itself."""
        for item in self.items:
            if item.digest in self.registered or not any(map(self._find_artifacts, item.files)):
                yield item
                continue
            yield from item.files
            names = [name for file in item.files for name in self._find_artifacts(file)]
            if error := self._check_metadata(item, names).error:
                yield ReportedItem(uri=item.uri, error=error)

    def _find_artifacts(self, item: ReportedItem) -> list[str]:
        """Several artifacts can have the same digest."""
        if (name := self.names.get(item.artifact)) in self.approved:
            return [str(name)]
        if names := [name for name, run in self.approved.items() if item.digest in run.digests]:
            return names
        if registered := self.registered.get(item.digest):
            return sorted(registered & self.approved.keys() or registered)[:1]
        for run in self.approved.values() if item.repository else ():
            if is_same_repository(item.repository, get_repository(run.uri)):
                return [run.artifact]
        if self._is_sidecar(item):
            return []
        name = self.earlier.get(item.uri) or name or self.names.get(item.name)
        if not name and item.comparison:
            name = self.names.get(item.comparison.artifact)
        return [name] if name else []

    def _is_sidecar(self, item: ReportedItem) -> bool:
        return bool(item.repository) and is_in_repositories(
            item.repository, (*self.sidecars, *KNOWN_SIDECARS)
        )

    def _describe(self, item: ReportedItem, names: Sequence[str]) -> Iterator[ObservedImage]:
        kind = ReportedKind.ARTIFACT
        if not names:
            kind = ReportedKind.SIDECAR if self._is_sidecar(item) else ReportedKind.OTHER
            label = item.artifact or "".join(filter(str.isprintable, item.name)) or item.digest[:19]
            names = [label[:_MAX_LABEL_LENGTH] or "unnamed"]
        for name in names:
            yield ObservedImage(kind.value, self.source.name, name, item.uri, item.digest)


def get_reported_images(source: SnapshotSource) -> list[ObservedImage]:
    return [ObservedImage(**image) for image in source.images]


def group_digests(source: SnapshotSource) -> dict[str, set[str]]:
    """Return the digests of each artifact in the source's last report."""
    digests: dict[str, set[str]] = {}
    for image in get_reported_images(source):
        if image.workload_kind == ReportedKind.ARTIFACT:
            digests.setdefault(image.container, set()).add(image.digest)
    return digests


def _choose_digest(item: ReportedItem, *preferred: Collection[str]) -> ReportedItem:
    own = (item.digest, *item.other_digests)
    matches = (digest for digests in preferred for digest in own if digest in digests)
    return item._replace(digest=next(matches, item.digest))


def get_repository(uri: str) -> str:
    reference = re.sub(r"\A(oci|docker|docker-pullable)://", "", uri).partition("@")[0]
    if "://" in reference or reference.startswith(("/", ".")):
        return ""
    path, slash, name = reference.rpartition("/")
    return path + slash + name.partition(":")[0]


def is_same_repository(one: str, other: str) -> bool:
    return is_in_repositories(one, [other]) and is_in_repositories(other, [one])
