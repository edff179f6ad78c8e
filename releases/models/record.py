"""Change records, their corrections, and the commits to look up for them."""

from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.indexes import GinIndex
from django.db import models

from releases.models.change_request import ChangeRequest
from releases.states import TestingStatus


class Assessment(models.Model):
    """Who wrote and reviewed a change, and whether that was independent. Accounts are stored as IDs."""

    authorship = models.JSONField()
    """See ``releases.records.authorship.Authorship``."""
    result = models.JSONField()
    """See ``releases.records.independence.IndependenceResult``."""
    identities = models.JSONField(default=list)
    """The addresses and usernames in ``authorship``. They had no account when they were recorded."""
    recorded_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        abstract = True


class ChangeRecord(Assessment):
    """The last evaluation of a request that has started or closed.

    Only erasure and backfills update it, and serious risks that arrive before a manual deployment.
    """

    change_request = models.OneToOneField(
        ChangeRequest, models.CASCADE, primary_key=True, related_name="record"
    )
    is_reconstructed = models.BooleanField()
    """Whether it was built from what version 0.5.0 or earlier had stored."""
    tier = models.CharField(max_length=20)
    was_deployed_earlier = models.BooleanField(null=True)
    """Whether the release ran in an earlier environment. Null if there was none outside production."""
    tests = models.CharField(max_length=12, choices=TestingStatus)
    code_review = models.JSONField(null=True)
    """As ``ChangeRequest.code_review``, with ``is_waived``."""
    risks = models.JSONField()
    commits = models.JSONField()
    """``ids`` has the first of ``count`` commits, and ``tickets`` the keys in their titles."""
    commit_details = models.JSONField(null=True)
    """See ``releases.records.commit_details``. Null if it was reconstructed."""
    version_ids = ArrayField(models.BigIntegerField())
    """The artifact versions that the change added or included, in ascending order."""
    author_counts = ArrayField(models.IntegerField())
    """How many authors each of them listed. A version's list only grows."""
    model_reviews = models.JSONField(null=True)
    """See ``releases.records.model_reviews``. 0.6.0 and earlier left it null."""

    class Meta:
        indexes = [GinIndex(fields=["version_ids"], name="records_of_version")]

    def __str__(self) -> str:
        return f"record of CR-{self.pk}"

    @property
    def assessments(self) -> list[Assessment]:
        """The record and its corrections. The last one applies."""
        return [self, *self.corrections.all()]


class CorrectionCause(models.TextChoices):
    IDENTITY_LINKED = "identity_linked", "An address or username was linked to an account."
    AUTHORS_ADDED = "authors_added", "Authors were added to a version."
    PROVIDER_READ = "provider_read", "The Git provider showed who wrote and merged the commits."


class RecordCorrection(Assessment):
    """A record's assessment after a later discovery."""

    record = models.ForeignKey(
        ChangeRecord, models.CASCADE, related_name="corrections", db_index=False
    )
    position = models.PositiveIntegerField()
    cause = models.CharField(max_length=20, choices=CorrectionCause)

    class Meta:
        ordering = ["position"]
        constraints = [
            models.UniqueConstraint(
                fields=["record", "position"], name="correction_unique_position"
            )
        ]

    def __str__(self) -> str:
        return f"correction {self.position} of CR-{self.record_id}"


class CommitLookup(models.Model):
    """A recorded commit to ask the Git provider about, once its repository is connected."""

    record = models.ForeignKey(ChangeRecord, models.CASCADE, related_name="lookups", db_index=False)
    commit = models.CharField(max_length=64)
    repository = models.TextField()
    """The URL that CI reported."""
    created_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["record", "commit"], name="commit_lookup_unique_commit")
        ]

    def __str__(self) -> str:
        return self.commit[:8]
