"""Decide whether a second registration of a label is a repeat, a rebuild or a conflict."""

from catalog.artifacts.authors import (
    normalize_author,
)
from catalog.artifacts.identity import READ_BY_DIGEST, strip_image_reference
from catalog.artifacts.rebuild_labels import parse_build_label
from catalog.artifacts.rebuilds import (
    get_next_label,
    get_version_origin,
    inherit_history,
    load_builds,
    select_usable_builds,
)
from catalog.db.validation import collect_field_errors, raise_if_errors
from catalog.errors import Conflict, DigestConflict
from catalog.models import (
    ArtifactKind,
    ArtifactVersion,
    CommitList,
)


def check_same_content(existing: ArtifactVersion, new_version: ArtifactVersion) -> None:
    if existing.digest != new_version.digest:
        message = (
            f"{existing.artifact.name} {existing.version} is already registered with the digest "
            f"{existing.digest} and cannot change to {new_version.digest}. For a new build of "
            "the same commit, add --rebuild (in the API: rebuild). Otherwise, choose another "
            "version with --version or GATEHOUSE_VERSION."
        )
        raise _build_digest_conflict(message, existing, new_version)
    if _would_keep_manual_uri(existing, new_version):
        message = (
            f"{existing} was registered manually or with an unconfirmed credential, with a different "
            "URI that would be deployed. Use another version."
        )
        raise Conflict(message, fields={"uri": [message]})


def check_same_source(existing: ArtifactVersion, new_version: ArtifactVersion) -> None:
    for name in ("repository", "commit"):
        value = getattr(new_version, name)
        if value and value != getattr(existing, name):
            message = (
                f"{existing} is already registered with a different {name}, and versions are "
                "immutable. Use another version."
            )
            raise Conflict(message, fields={name: [message]})
    existing_authors = [normalize_author(author) for author in existing.authors]
    if any(author not in existing_authors for author in new_version.authors):
        message = (
            f"{existing} is already registered without some of these authors. Add them on the "
            "version's page or with a POST to its authors/ endpoint, or use another version."
        )
        raise Conflict(message, fields={"authors": [message]})


def _would_keep_manual_uri(existing: ArtifactVersion, new_version: ArtifactVersion) -> bool:
    """Return whether the caller's reports would describe content at a URI that someone else chose."""
    if existing.artifact.kind in {ArtifactKind.IMAGE, *READ_BY_DIGEST} or not existing.uri:
        return False
    # Not by location: in an object store, another spelling can be another key.
    if not new_version.uri or new_version.uri.rstrip("/") == existing.uri.rstrip("/"):
        return False
    if not existing.is_confirmed:
        return existing.confirmation_ids != new_version.confirmation_ids
    return (
        existing.registered_by_id != new_version.registered_by_id
        and existing.registered_by.is_person
    )


def prepare_rebuild(
    new_version: ArtifactVersion, history: CommitList, named: ArtifactVersion
) -> ArtifactVersion | None:
    """Give the version its derived label and history, or return the build that it repeats.

    Only the newest build can be repeated, because later jobs use that one.
    """
    builds = list(load_builds(named.version).filter(artifact=named.artifact_id))
    of_commit = [row for row in builds if row.commit == named.commit]
    usable = select_usable_builds(of_commit, get_version_origin, new_version.registered_by)
    previous = usable[-1] if usable else named
    is_same = previous.digest == new_version.digest and (
        previous.excluded_paths == new_version.excluded_paths
    )
    if is_same and not _has_other_address(new_version, previous):
        return previous
    if not new_version.commit or new_version.commit != named.commit:
        message = (
            f"{named} was built from {named.commit[:12] or 'an unknown commit'}, and this build "
            f"from {new_version.commit[:12] or 'an unknown commit'}. A rebuild needs the same "
            "commit. Choose another version with --version or GATEHOUSE_VERSION."
        )
        raise _build_digest_conflict(message, named, new_version)
    base, labels = parse_build_label(named.version).base, [row.version for row in builds]
    new_version.version = str(get_next_label(base, labels, after=[previous.version]))
    raise_if_errors(collect_field_errors(new_version, "version"))
    inherit_history(new_version, history, previous)
    return None


def _has_other_address(version: ArtifactVersion, other: ArtifactVersion) -> bool:
    """Another tag in the same repository is the same address."""
    if version.artifact.kind in {ArtifactKind.IMAGE, ArtifactKind.CHART} and version.uri:
        return strip_image_reference(version.uri) != strip_image_reference(other.uri)
    return version.uri not in {"", other.uri}


def _build_digest_conflict(
    message: str, existing: ArtifactVersion, new_version: ArtifactVersion
) -> DigestConflict:
    return DigestConflict(
        message,
        fields={"digest": [message]},
        extra={"registered_digest": existing.digest, "given_digest": new_version.digest},
    )
