"""When two labels of one digest deploy the same content, so that favorable facts hold for both.

A digest is only a claim unless something compares it with what is loaded. Otherwise the URI decides.
"""

from collections.abc import Collection, Iterable

from catalog.artifacts.identity import READ_BY_DIGEST, find_same_content, strip_image_reference
from catalog.models import ArtifactKind, ArtifactVersion
from models_registry.models.proof import get_digest_proofs
from releases.hooks import TARGET_PINS_IMAGES

type VersionPair = tuple[ArtifactVersion, ArtifactVersion]


def find_relocated(pairs: Iterable[VersionPair], *, pins_images: bool = True) -> list[VersionPair]:
    """Return the pairs of versions with one digest that may still deploy different content.

    Their URIs differ and nothing compares what is there with the digest, or only the second one's files
    are compared. An image that is pinned by its URI is the content that a tag was registered as. Usually
    runs at most one query.

    Args:
        pairs: a requested version, and one whose facts it would inherit.
        pins_images: whether images are pulled by digest, whatever tag their URI has.
    """
    differing = [(one, other) for one, other in pairs if one != other and not _pins(one, other)]
    enforced = _find_enforced({row for pair in differing for row in pair}, pins_images=pins_images)
    return [
        (one, other)
        for one, other in differing
        if not {one, other} <= enforced and (not _is_same_address(one, other) or other in enforced)
    ]


def _is_same_address(one: ArtifactVersion, other: ArtifactVersion) -> bool:
    """CI uploads a file to a folder named for its digest, where only the file's name can differ."""
    folder, other_folder = (row.uri.rpartition("/")[0] for row in (one, other))
    return one.uri == other.uri or (
        folder == other_folder
        and folder.endswith(one.digest.replace("sha256:", "/"))
        and all(row.is_confirmed and not row.registered_by.is_person for row in (one, other))
    )


def _pins(version: ArtifactVersion, tagged: ArtifactVersion) -> bool:
    """Return whether an image's URI has the digest that another label refers to only by a tag."""
    return (
        version.artifact.kind == ArtifactKind.IMAGE
        and version.uri.partition("@")[2] == version.digest
        and "@" not in tagged.uri
    )


def changes_repository(version: ArtifactVersion, deployed: ArtifactVersion) -> bool:
    """Return whether an image would be pulled from elsewhere, which alters its workload even by digest."""
    if version.artifact.kind != ArtifactKind.IMAGE:
        return False
    return strip_image_reference(version.uri) != strip_image_reference(deployed.uri)


def find_identified_by_uri(
    environment_id: int, versions: Collection[ArtifactVersion]
) -> list[ArtifactVersion]:
    """Return the versions whose URI, and not their digest, decides what the environment loads."""
    located = [
        version
        for version in versions
        if version.uri
        # An image repository without a tag or digest names no content.
        and (version.artifact.kind != ArtifactKind.IMAGE or ":" in version.uri.rpartition("/")[2])
    ]
    has_images = any(version.artifact.kind == ArtifactKind.IMAGE for version in located)
    is_pinning = has_images and TARGET_PINS_IMAGES.load()(environment_id)
    enforced = _find_enforced(located, pins_images=is_pinning)
    return [version for version in located if version not in enforced]


def _find_enforced(
    versions: Collection[ArtifactVersion], *, pins_images: bool
) -> set[ArtifactVersion]:
    """Return the versions whose content is compared with their digest; at most one query."""
    models = [version.pk for version in versions if version.artifact.kind == ArtifactKind.MODEL]
    proofs = get_digest_proofs(models) if models else {}

    def is_enforced(version: ArtifactVersion) -> bool:
        if version.artifact.kind == ArtifactKind.IMAGE:
            pinned = version.uri.partition("@")[2]
            return pinned == version.digest if pinned else pins_images
        if version.pk in proofs:
            return proofs[version.pk].covers_files
        return version.artifact.kind in READ_BY_DIGEST

    return set(filter(is_enforced, versions))


def pins_images(environment_id: int, versions: Collection[ArtifactVersion]) -> bool:
    """Return whether the environment's target pulls these images by digest.

    Runs no query unless that matters, because an image is registered with several URIs.
    """
    pairs = _pair_labels(versions)
    kinds = {one.artifact.kind for one, other in pairs if one.uri != other.uri}
    return ArtifactKind.IMAGE not in kinds or TARGET_PINS_IMAGES.load()(environment_id)


def find_relocated_labels(
    environment_id: int, versions: Collection[ArtifactVersion]
) -> list[VersionPair]:
    """Pair versions with the labels of their digest that may deploy other content to the environment."""
    pairs = [pair for pair in _pair_labels(versions) if not _was_pinned_later(*pair)]
    return find_relocated(pairs, pins_images=pins_images(environment_id, versions))


def _was_pinned_later(version: ArtifactVersion, other: ArtifactVersion) -> bool:
    """A tag is no more doubtful because its registrar has since registered the image by digest too."""
    return (
        _pins(other, version)
        and other.pk > version.pk
        and other.registered_by_id == version.registered_by_id
        and not changes_repository(version, other)
    )


def _pair_labels(versions: Collection[ArtifactVersion]) -> list[VersionPair]:
    same = find_same_content(versions)
    return [
        (version, other)
        for version in versions
        for other in same[version.pk]
        if (other.artifact_id, other.digest) == (version.artifact_id, version.digest)
    ]
