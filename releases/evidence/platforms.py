"""The platform of an uploaded report, from its content, the digests it names and its file names."""

from collections.abc import Sequence

from releases.models import Evidence, ReportRun
from report_formats.facts.platforms import (
    Platform,
    build_digest_markers,
    parse_platform,
    with_defaults,
)
from report_formats.port import Parsed


def identify_platform(
    evidence: Evidence, parsed: Parsed, attested: Sequence[Sequence[str]]
) -> Platform:
    """Return the markers to store for a report.

    Args:
        attested: the subject digests of each of its attestations.
    """
    if not parsed.about and not attested:
        return parsed.platform
    own = set(evidence.artifact_version.digests) if evidence.artifact_version else set()
    # Scanners name the index for every platform. An attestation that names the version may also
    # list other outputs of the build.
    digests = set(parsed.about) - own or {
        digest for subjects in attested for digest in own.intersection(subjects) or subjects
    }
    return parsed.platform | build_digest_markers("digest", digests)


def get_platform(report: Evidence, run: ReportRun) -> Platform:
    """Return the stored markers. File names supply the attributes that the content does not state."""
    paths = [
        run.path or report.file_name,
        *(str(file.get("path") or file["name"]) for file in report.files),
    ]
    # Maven and Gradle name files after test classes, such as TEST-shop.windows.PathTest.xml.
    named = parse_platform(*(path.partition("TEST-")[0] for path in paths))
    return with_defaults(run.platform or (), named)
