"""A finding for a Job or standalone pod that ran without approval and has ended."""

from typing import Final

from deployments.findings.base import FindingKind


class UnapprovedJobFinding(FindingKind):
    """Opened and resolved at once by ``record_finished_jobs``."""

    name = "unapproved_job"
    title = "Unapproved Job ran"
    resolution = "Resolved when it is recorded, because the Job has already ended."
    position = 55
    is_outside_change = True
    is_watched = False


KIND: Final = UnapprovedJobFinding()
