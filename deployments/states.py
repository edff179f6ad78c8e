"""Results that a user or an external system can report for a deployment."""

from django.db.models import TextChoices


class ReportedDeploymentResult(TextChoices):
    """A reported result."""

    SUCCEEDED = "succeeded", "Succeeded"
    FAILED = "failed", "Failed"
