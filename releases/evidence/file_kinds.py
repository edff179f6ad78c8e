"""Sort the files of one upload by the kinds of report that each contains."""

from collections import defaultdict
from collections.abc import Sequence

from django.conf import settings

from releases.evidence.custom_kinds import get_custom_kinds
from releases.evidence.multi_file import ReportFile, parse_named_file
from report_formats.detection import detect_report_kind
from report_formats.errors import EvidenceRejected
from report_formats.kind import Kind


def group_files_by_kind(files: Sequence[ReportFile], default: Kind) -> dict[str, list[ReportFile]]:
    """Return the files of each kind. A mixed file, such as a Trivy scan, is in several groups.

    Args:
        default: the kind of a file that is not recognized. Its parser then explains the problem.
    """
    groups, custom, limit = defaultdict(list), get_custom_kinds(), settings.EVIDENCE_MAX_BYTES
    for file in files:
        try:
            kind = detect_report_kind(file.stream, limit=limit, also=custom)
        except EvidenceRejected:
            kind = default
        also = () if kind.comes_in_parts else parse_named_file(file, kind, limit=limit).also
        for name in (kind.kind, *also):
            groups[name].append(file)
    return dict(groups)
