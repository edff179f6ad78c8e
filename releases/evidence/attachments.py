"""Access to the original files of reports."""

from typing import IO

from releases.errors import EvidenceLost
from releases.evidence.storage import open_evidence_file
from releases.models import Evidence


def open_report(evidence: Evidence) -> IO[bytes]:
    """Open the original file of a report.

    Raises:
        EvidenceLost: the file was never stored, was deleted by the retention policy, or is missing.
    """
    if not evidence.is_kept:
        raise EvidenceLost(
            "The original file is not stored because reports of this kind may contain secrets. "
            f"To verify a copy, compare its SHA-256 with {evidence.sha256}."
        )
    if evidence.pruned_at and not Evidence.objects.filter(sha256=evidence.sha256, pruned_at=None):
        raise EvidenceLost(
            f"The file was deleted on {evidence.pruned_at:%d %B %Y}, at the end of its retention "
            f"period. Its parsed results and SHA-256 ({evidence.sha256}) are still on record."
        )
    return open_evidence_file(evidence.sha256)
