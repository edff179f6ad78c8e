"""Add a folder of mixed reports. Each file's kind is detected, and one invalid file blocks no other."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from django.conf import settings

from audit.errors import InvalidAuditEvent
from catalog.errors import DomainError
from catalog.models import ArtifactVersion, Project, User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from releases.actions.add_evidence import add_evidence
from releases.evidence.custom_kinds import get_custom_kinds
from releases.evidence.multi_file import ReportFile
from releases.evidence.unpacking import unpack_reports
from releases.models import Evidence, Release
from report_formats.kind import Kind
from report_formats.outcomes import EvidenceOutcome

type _CheckKey = tuple[str, str]
"""An evidence kind and the name found in the report."""
_ANY_NAME: Final = ""


@dataclass(frozen=True, slots=True)
class UploadResult:
    """The result for a group of files that were accepted or rejected together.

    Attributes:
        evidence: the report created from the files; None if they were rejected.
        why_not: the error message if they were rejected.
    """

    names: Sequence[str]
    evidence: Evidence | None = None
    why_not: str = ""


@governed(Safeguard.AUTHOR_RESPONSIBLE)
def add_mixed_reports(
    about: ArtifactVersion | Release, files: Sequence[ReportFile], *, by: User
) -> list[UploadResult]:
    """Add every valid report and return the result for each file.

    Files of one check become one report, so uploading that check again later replaces it.

    Raises:
        NotPermitted: ``by`` may not add evidence here.
    """
    project = about.artifact.project if isinstance(about, ArtifactVersion) else about.project
    require_permission(Permission.ADD_EVIDENCE, by, project)
    rejected: dict[str, list[str]] = defaultdict(list)
    checks: dict[_CheckKey, list[ReportFile]] = defaultdict(list)
    extra_kinds = get_custom_kinds()
    for file in files:
        try:
            for check in _detect_checks(file, project, extra_kinds):
                checks[check].append(file)
        except DomainError as error:
            rejected[error.message].append(file.name)
    results: list[UploadResult] = []
    for (kind, _), (first, *others) in checks.items():
        try:
            evidence = add_evidence(
                about, kind=kind, stream=first.stream, file_name=first.name, others=others, by=by
            )
        except (DomainError, InvalidAuditEvent) as error:
            rejected[error.message] += [first.name, *(other.name for other in others)]
        else:
            results.append(UploadResult([first.name, *(other.name for other in others)], evidence))
    results.sort(
        key=lambda result: (
            result.evidence is not None and result.evidence.outcome == EvidenceOutcome.PASS
        )
    )
    return [
        *results,
        *(UploadResult(names, why_not=message) for message, names in rejected.items()),
    ]


def _detect_checks(
    file: ReportFile, project: Project, extra_kinds: Sequence[Kind]
) -> Iterator[_CheckKey]:
    """Yield the checks that a file reports on; usually one.

    Raises:
        DomainError: the file is not a recognized report.
    """
    opened = unpack_reports(
        [file], kind="", project=project, limit=settings.EVIDENCE_MAX_BYTES, made_here=extra_kinds
    )
    if opened.kind.comes_in_parts:
        yield opened.kind.kind, _ANY_NAME
        return
    if opened.kind.is_named_by_file:
        yield opened.kind.kind, file.name
        return
    parsed = []
    for report in opened.files:
        report.stream.seek(0)
        parsed.append(opened.kind.parse(report.stream, limit=settings.EVIDENCE_MAX_BYTES))
    yield opened.kind.kind, parsed[0].name
    for kind in dict.fromkeys(also for report in parsed for also in report.also):
        yield kind, parsed[0].name
