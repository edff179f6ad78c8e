"""The stored rows of a change request. They hold no names or free text, so there is nothing to erase.

The IDs are not foreign keys, so that a refresh locks no row that an action needs.
"""

from django.contrib.postgres.fields import ArrayField
from django.db import models


class ChangeFacts(models.Model):
    """A change request's control outcomes. Without this row, its other rows count as missing."""

    number = models.BigIntegerField(primary_key=True)
    controls_version = models.IntegerField()
    delivery_version = models.IntegerField()
    """The versions are checksums of the SQL that derived the rows."""
    project_id = models.BigIntegerField(db_index=True)
    environment_id = models.BigIntegerField()
    statement_id = models.BigIntegerField(null=True)
    is_production = models.BooleanField()
    tier = models.TextField(db_default="")
    first_at = models.DateTimeField()
    last_at = models.DateTimeField()
    """The times of the first and last record that a check counts."""
    outcomes = models.BinaryField(null=True)
    """One byte for each of those records. Null if the change is evaluated on every request."""

    class Meta:
        indexes = [
            models.Index(
                fields=["number", "controls_version", "delivery_version"], name="change_versions"
            )
        ]

    def __str__(self) -> str:
        return f"facts of CR-{self.number}"


class DeploymentFacts(models.Model):
    """A finished deployment, before it is matched with a later fix."""

    id = models.BigIntegerField(primary_key=True)
    number = models.BigIntegerField(db_index=True)
    environment_id = models.BigIntegerField()
    release_id = models.BigIntegerField()
    finished_at = models.DateTimeField()
    lead = models.FloatField(null=True)
    """Seconds from the build to a successful deployment."""
    lasted = models.FloatField(null=True)
    """Seconds from a successful deployment to the rollback of its whole request."""
    succeeded = models.BooleanField()
    has_model = models.BooleanField()
    is_import = models.BooleanField()
    is_rolled_back = models.BooleanField()
    kind = models.TextField()
    outcome = models.TextField()

    class Meta:
        indexes = [
            models.Index(fields=["environment_id", "finished_at"], name="finished_in_environment"),
            models.Index(
                fields=["finished_at"], condition=~models.Q(kind="promotion"), name="possible_fixes"
            ),
        ]

    def __str__(self) -> str:
        return f"facts of deployment {self.pk}"


class ApprovalFacts(models.Model):
    """How long a change request waited for one approval."""

    id = models.BigIntegerField(primary_key=True)
    number = models.BigIntegerField(db_index=True)
    environment_id = models.BigIntegerField()
    given_at = models.DateTimeField()
    seconds = models.FloatField()
    roles = ArrayField(models.TextField())

    class Meta:
        indexes = [
            models.Index(fields=["environment_id", "given_at"], name="approved_in_environment")
        ]

    def __str__(self) -> str:
        return f"facts of approval {self.pk}"
