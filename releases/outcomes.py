"""Outcomes of reports and verdicts of gates."""

from django.db.models import TextChoices


class EvidenceOutcome(TextChoices):
    """The outcome of a report itself, before any policy evaluates it."""

    PASS = "pass", "Passed"
    FAIL = "fail", "Failed"
    INCONCLUSIVE = "inconclusive", "Inconclusive"
    ERROR = "error", "Unreadable"


class GateVerdict(TextChoices):
    """The result of a gate."""

    PASS = "pass", "Passed"
    WARN = "warn", "Warning"
    FAIL = "fail", "Failed"
    ERROR = "error", "Error"
    INCONCLUSIVE = "inconclusive", "Inconclusive"
    WAIVED = "waived", "Waived"

    @property
    def lets_through(self) -> bool:
        """Only pass, warn and waived do not block; an inconclusive result does."""
        return self in {GateVerdict.PASS, GateVerdict.WARN, GateVerdict.WAIVED}
