"""Check that a report describes the artifact version or release it was uploaded for, by image digest."""

from collections.abc import Collection

from catalog.models import ArtifactKind, ArtifactVersion
from releases.errors import EvidenceRefused
from releases.models import Evidence, Release
from releases.parsers.image_index import ImageIndex

_SHOWN = 19


def refuse_another(subject: ArtifactVersion | Release, report_digests: Collection[str]) -> None:
    """Reject a report that names only other digests. A report that names no digest is accepted.

    Raises:
        EvidenceRefused: the report describes something else.
    """
    if not report_digests:
        return
    versions = _versions(subject)
    own_digests = {version.digest for version in versions}
    if own_digests & set(report_digests):
        return
    # A platform's manifest belongs to the image whose index lists it.
    indexes = Evidence.objects.about_content(version.pk for version in versions).filter(
        kind=ImageIndex.kind
    )
    own_digests |= {digest for index in indexes for digest in index.facts["digests"]}
    if own_digests & set(report_digests):
        return
    other, *more = sorted(report_digests)
    others = f" and {len(more)} more" if more else ""
    own = f" ({versions[0].digest[:_SHOWN]}…)" if len(versions) == 1 else ""
    message = f"The report describes {other[:_SHOWN]}…{others}, not {subject}{own}."
    if any(version.artifact.kind == ArtifactKind.IMAGE for version in versions):
        index = f"the image index first, as evidence of kind {ImageIndex.kind}"
        message += f" If that digest is one platform of the image, upload {index}."
    raise EvidenceRefused.of("file", message)


def _versions(subject: ArtifactVersion | Release) -> list[ArtifactVersion]:
    if isinstance(subject, ArtifactVersion):
        return [subject]
    return [
        item.artifact_version for item in subject.items.select_related("artifact_version__artifact")
    ]
