"""Create a release: an immutable set of artifact versions with one digest."""

from collections.abc import Sequence
from typing import Any

from django.db import transaction
from django.db.models import QuerySet

from audit.recording.record import record
from catalog.artifacts.rebuild_labels import BuildLabel, parse_build_label
from catalog.artifacts.rebuilds import get_next_label, select_usable_builds
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields
from catalog.errors import AlreadyExists
from catalog.models import ArtifactKind, ArtifactVersion, Project, User
from catalog.permissions import Permission, require_permission
from common.db.compiled_query import compiled_query
from common.governance import Safeguard, governed
from releases.actions.prepare_cards import prepare_model_cards
from releases.audit_events import ReleaseEvent
from releases.contents.content_digest import digest_release_items
from releases.contents.rebuilds import get_release_origin, is_rebuild_of, load_release_builds
from releases.errors import InvalidRelease
from releases.models import Release, ReleaseItem

MAX_RELEASE_ITEMS = 100


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def create_release(
    project: Project,
    *,
    version: str,
    artifact_versions: Sequence[int],
    notes: str = "",
    rebuild: bool = False,
    by: User,
) -> Release:
    """Create a release from the artifact versions.

    Idempotent: the same version with the same content returns the existing release with its
    original notes, and records nothing.

    Args:
        artifact_versions: IDs of versions in the project, at most one per artifact.
        rebuild: derive the label if some of the versions are new rebuilds of ``version``.

    Raises:
        NotPermitted: ``by`` may not create releases here.
        InvalidRelease: no versions, too many, unknown ones, or two of one artifact.
        InvalidInput: the version or the notes are invalid.
        AlreadyExists: the version exists with different content.
    """
    locked = lock_row(project)
    require_permission(Permission.CREATE_RELEASE, by, locked)
    versions = get_release_versions(locked, artifact_versions)
    digest = compute_content_digest(versions)
    if rebuild:
        version = _choose_rebuild_label(locked, version, versions, by)
    if existing := _find_existing_release(locked, version, digest):
        return existing
    release = Release(
        project=locked, version=version, notes=notes, content_digest=digest, sealed_by=by
    )
    release.confirmation_ids = list(by.confirmation_ids)
    check_fields(release, "version", "notes")
    prepare_model_cards([row.pk for row in versions if row.artifact.kind == ArtifactKind.MODEL])
    release.save()
    store_items(release, [ReleaseItem(artifact_version=item) for item in versions])
    return release


def _choose_rebuild_label(
    project: Project, label: str, versions: Sequence[ArtifactVersion], by: User
) -> str:
    """Return a new label for new rebuilds, with their number if possible, or else the existing label."""
    base = parse_build_label(label).base
    rebuilt = {row for row in versions if is_rebuild_of(row, base)}
    if not rebuilt:
        return label
    builds = load_release_builds(project.pk, base)
    usable = select_usable_builds(builds, get_release_origin, by)
    contents = set(map(_identify_build, rebuilt))
    for release in reversed(usable):
        items = set(release.artifact_versions.all())
        is_unchanged = contents <= set(map(_identify_build, items))
        if items == set(versions) or (release == usable[-1] and is_unchanged):
            return release.version
    number = max(parse_build_label(row.version).number for row in rebuilt)
    after = [str(BuildLabel(base, number - 1)), *(row.version for row in usable)]
    return str(get_next_label(base, [row.version for row in builds], after=after))


def _identify_build(version: ArtifactVersion) -> tuple[object, ...]:
    return version.artifact_id, version.digest, version.uri, *version.excluded_paths


def store_items(release: Release, items: Sequence[ReleaseItem]) -> None:
    """Save the items of a new release, and record its creation."""
    for item in items:
        item.release = release
    ReleaseItem.objects.bulk_create(items)
    sources = sorted({f"release/{item.source_id}" for item in items if item.source_id})
    origin: dict[str, Any] = {"sources": sources} if sources else {}
    record(
        ReleaseEvent.SEALED,
        subject=release,
        by=release.sealed_by,
        content_digest=release.content_digest,
        items=", ".join(str(item) for item in items),
        digests=[item.artifact_version.digest for item in items],
        **origin,
    )
    release.is_new = True


def compute_content_digest(versions: Sequence[ArtifactVersion]) -> str:
    """Return the digest of a release's content: artifact names, kinds and digests, ordered by name.

    Labels, URLs and the release version are excluded, so equal content has an equal digest.
    """
    return digest_release_items(
        (row.artifact.name, row.artifact.kind, row.digest) for row in versions
    )


def get_release_versions(project: Project, ids: Sequence[int]) -> list[ArtifactVersion]:
    """Return the versions with their artifacts, ordered by artifact name.

    Raises:
        InvalidRelease: no versions, too many, one from another project, or two of one artifact.
    """
    if not ids:
        raise InvalidRelease.for_field(
            "artifact_versions", "A release needs at least one artifact version."
        )
    if len(ids) > MAX_RELEASE_ITEMS:
        raise InvalidRelease.for_field(
            "artifact_versions",
            f"A release can contain at most {MAX_RELEASE_ITEMS} artifact versions.",
        )
    versions = _load_versions(list(ids), project.pk)
    unknown = sorted(set(ids) - {item.pk for item in versions})
    if unknown:
        label_list = ", ".join(map(str, unknown))
        raise InvalidRelease.for_field(
            "artifact_versions", f"The project {project.slug} has no artifact version {label_list}."
        )
    names = [item.artifact.name for item in versions]
    duplicates = sorted({name for name in names if names.count(name) > 1})
    if duplicates or len(ids) != len(versions):
        label_list = ", ".join(duplicates) or "one version"
        raise InvalidRelease.for_field(
            "artifact_versions",
            f"A release can contain each artifact only once, but {label_list} is listed twice.",
        )
    return versions


def _find_existing_release(project: Project, version: str, digest: str) -> Release | None:
    """Return the existing release with that version, if any.

    Raises:
        AlreadyExists: its content is different.
    """
    existing = next(iter(_load_release(project.pk, version)), None)
    if existing and existing.content_digest != digest:
        raise AlreadyExists(
            f"Release {version} already exists in {project.slug} with different content, and "
            "releases are immutable. Use another version.",
            fields={"version": ["A release with this version already exists."]},
        )
    return existing


@compiled_query("artifact")
def _load_versions(ids: list[int], project_id: int) -> QuerySet[ArtifactVersion]:
    versions = ArtifactVersion.objects.filter(pk__in=ids, artifact__project=project_id)
    return versions.order_by("artifact__name")


@compiled_query()
def _load_release(project_id: int, version: str) -> QuerySet[Release]:
    return Release.objects.filter(project=project_id, version=version).order_by()
