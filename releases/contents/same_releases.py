"""Releases that have the same content under other release names, labels or artifact names."""

from collections.abc import Collection, Sequence
from typing import NamedTuple

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import OuterRef, QuerySet

from catalog.artifacts.identity import find_same_content, shares_digest
from catalog.models import ArtifactVersion
from common.db.compiled_query import compiled_query
from releases.contents.locations import find_relocated
from releases.models import Release, ReleaseItem


class OverlappingRelease(NamedTuple):
    """A release that shares digests with some versions."""

    release: Release
    shared: frozenset[int]
    """The IDs of the given versions whose digests it has."""
    others: frozenset[int]
    """The IDs of its versions with other digests."""

    def is_same(self, versions: Collection[ArtifactVersion]) -> bool:
        """Return whether it has exactly the digests of the given versions."""
        return len(self.shared) == len(versions) and not self.others


def find_overlapping_releases(
    versions: Collection[ArtifactVersion], required: Collection[ArtifactVersion]
) -> list[OverlappingRelease]:
    """Return the releases with a digest of ``required``, which are among ``versions``; one query."""
    same = find_same_content(versions)
    aliases = {
        version.pk: {
            version.pk,
            *(row.pk for row in same[version.pk] if shares_digest(version, row)),
        }
        for version in versions
    }
    every_alias = {pk for ids in aliases.values() for pk in ids}
    rows = _load_releases([pk for version in required for pk in aliases[version.pk]])
    contents = {row: row.version_ids for row in rows}  # type: ignore[attr-defined]  # annotated
    return [
        OverlappingRelease(
            row,
            frozenset(pk for pk, ids in aliases.items() if not ids.isdisjoint(version_ids)),
            frozenset(version_ids) - every_alias,
        )
        for row, version_ids in contents.items()
    ]


@compiled_query()
def _load_releases(version_ids: list[int]) -> QuerySet[Release]:
    items = ReleaseItem.objects.filter(artifact_version__in=version_ids)
    own_items = ReleaseItem.objects.filter(release=OuterRef("pk")).values("artifact_version")
    releases = Release.objects.filter(pk__in=items.values("release"))
    return releases.annotate(version_ids=ArraySubquery(own_items)).order_by("pk")


def find_same_releases(versions: Collection[ArtifactVersion]) -> list[Release]:
    """Return the releases with the same set of digests as the versions; one query."""
    # The newest version is in the fewest releases.
    newest = sorted(versions, key=lambda version: version.pk)[-1:]
    return [
        found.release
        for found in find_overlapping_releases(versions, newest)
        if found.is_same(versions)
    ]


def find_relocated_releases(
    release_id: int,
    versions: Sequence[ArtifactVersion],
    others: Collection[int],
    *,
    pins_images: bool = True,
) -> set[int]:
    """Return those of the other releases that may deploy different content despite their equal digest.

    Runs no query if there is no other release.

    Args:
        others: the IDs of releases with the same ``content_digest``.
    """
    if not (other_ids := set(others) - {release_id}):
        return set()
    ours = {version.artifact_id: version for version in versions}
    items = ReleaseItem.objects.filter(release__in=other_ids)
    pairs = [
        (item.release_id, (ours[item.artifact_version.artifact_id], item.artifact_version))
        for item in items.select_related("artifact_version__artifact")
    ]
    relocated = find_relocated((pair for _, pair in pairs), pins_images=pins_images)
    return {release for release, pair in pairs if pair in relocated}
