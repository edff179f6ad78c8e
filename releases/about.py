"""Whether a report is about what it was sent for. Reports that name an image name it by its digest."""

from collections.abc import Collection

from catalog.models import ArtifactKind, ArtifactVersion
from releases.errors import EvidenceRefused
from releases.models import Evidence, Release
from releases.parsers.image_index import ImageIndex

_SHOWN = 19


def refuse_another(about: ArtifactVersion | Release, named: Collection[str]) -> None:
    """Refuse a report that names only digests of something else; one that names none is believed.

    Raises:
        EvidenceRefused: with the digest that it names.
    """
    if not named:
        return
    versions = _versions(about)
    known = {each.digest for each in versions}
    if known & set(named):
        return
    # One platform's manifest belongs to the image whose index says so.
    indexes = Evidence.objects.about_content(version.pk for version in versions).filter(
        kind=ImageIndex.kind
    )
    known |= {digest for each in indexes for digest in each.facts["digests"]}
    if known & set(named):
        return
    other, *more = sorted(named)
    others = f" and {len(more)} more" if more else ""
    own = f" ({versions[0].digest[:_SHOWN]}…)" if len(versions) == 1 else ""
    said = f"The report is about {other[:_SHOWN]}…{others}, and not about {about}{own}."
    if any(each.artifact.kind == ArtifactKind.IMAGE for each in versions):
        index = f"the image's index first, as evidence of kind {ImageIndex.kind}"
        said += f" If that is one platform of it, send {index}."
    raise EvidenceRefused.of("file", said)


def _versions(about: ArtifactVersion | Release) -> list[ArtifactVersion]:
    if isinstance(about, ArtifactVersion):
        return [about]
    return [
        item.artifact_version for item in about.items.select_related("artifact_version__artifact")
    ]
