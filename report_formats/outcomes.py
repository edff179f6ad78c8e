"""The outcome of a report, before any policy evaluates it."""

from django.db.models import TextChoices


class EvidenceOutcome(TextChoices):
    """The outcome of a report itself, before any policy evaluates it."""

    PASS = "pass", "Passed"
    FAIL = "fail", "Failed"
    INCONCLUSIVE = "inconclusive", "Inconclusive"
    ERROR = "error", "Unreadable"
