"""The releases that are builds of one label (docs/integrations/ci-pipelines.md)."""

from collections.abc import Iterable, Sequence

from django.db.models import Prefetch

from catalog.artifacts.claims import has_claimed_source
from catalog.artifacts.rebuild_labels import is_build_of, parse_build_label
from catalog.artifacts.rebuilds import BuildOrigin
from catalog.models import ArtifactVersion
from releases.models import Release


def load_release_builds(project_id: int, label: str) -> list[Release]:
    """Return the releases of a label, oldest first, with their versions; two queries."""
    releases = Release.objects.filter(
        is_build_of(parse_build_label(label).base), project=project_id
    )
    versions = Prefetch(
        "artifact_versions", ArtifactVersion.objects.select_related("registered_by")
    )
    return list(releases.select_related("sealed_by").prefetch_related(versions).order_by("pk"))


def get_release_origin(release: Release) -> BuildOrigin:
    """Return who built the release, which decides whether it can replace an earlier build.

    It counts as CI's if confirmed CI created it and registered its rebuilt versions.
    """
    base = parse_build_label(release.version).base
    rebuilt = [row for row in release.artifact_versions.all() if is_rebuild_of(row, base)]
    is_from_ci = (
        release.is_confirmed
        and not release.sealed_by.is_person
        and not any(map(has_claimed_source, rebuilt))
    )
    credential = (release.sealed_by_id, release.confirmation_ids)
    return BuildOrigin(release.version, is_from_ci, credential)


def is_rebuild_of(version: ArtifactVersion, base: str) -> bool:
    return version.version != base and parse_build_label(version.version).base == base


def find_earlier_releases(release: Release) -> list[Release]:
    """Return the earlier builds of its label that it replaces entirely. Queries only for a rebuild."""
    if not parse_build_label(release.version).number:
        return []
    return _select_replaced(load_release_builds(release.project_id, release.version), release)


def find_releases_of_builds(release: Release, builds: Sequence[ArtifactVersion]) -> list[Release]:
    """Return the releases with one of the builds, under any label, that it replaces entirely."""
    if not builds:
        return []
    others = Release.objects.filter(artifact_versions__in=builds).distinct()
    return _select_replaced(others.prefetch_related("artifact_versions"), release)


def _select_replaced(others: Iterable[Release], release: Release) -> list[Release]:
    versions = {row.artifact_id: row for row in release.artifact_versions.all()}

    def is_replaced(old: ArtifactVersion) -> bool:
        new = versions.get(old.artifact_id)
        return new == old or bool(new and new.pk > old.pk and new.commit == old.commit != "")

    return [
        row
        for row in others
        if row.pk < release.pk and all(map(is_replaced, row.artifact_versions.all()))
    ]
