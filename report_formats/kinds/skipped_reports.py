"""The reports that the CLI could not upload and skipped because of ``--fail-open``, one error per line.

The other reports may then show only a part of the results. This one counts as failed, so that approvers
see that and the readiness page counts it.
"""

from typing import BinaryIO, Final

from report_formats.errors import EvidenceRejected
from report_formats.kind import Kind
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import iter_blocks
from report_formats.port import Parsed

HEADER: Final = b"Skipped reports\n"
MAX_BYTES: Final = 64 * 1024
MAX_SUMMARY_LENGTH: Final = 300


class SkippedReports(Kind):
    """The `skipped_reports` evidence kind."""

    kind = "skipped_reports"
    version = "1"
    title = "Skipped reports"
    report = "report upload"
    hint = "Skipped reports: written by the CLI with --fail-open"
    facts = {"skipped": "number of reports that were missing or unreadable"}
    describes_one_build = True

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        content = b"".join(iter_blocks(stream, limit=min(limit, MAX_BYTES)))
        errors = content.decode(errors="replace").replace("\x00", "").splitlines()[1:]
        if not content.startswith(HEADER) or not errors:
            raise EvidenceRejected("The file is not a list of skipped reports from the CLI.")
        summary = f"{len(errors)} skipped. {' '.join(errors)}"[:MAX_SUMMARY_LENGTH]
        return Parsed(EvidenceOutcome.ERROR, {"skipped": len(errors)}, summary)
