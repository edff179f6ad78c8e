"""The bookkeeping of ``catalog.derived``."""

from django.db import models


class StaleMark(models.Model):
    """Says that the stored rows of a key must be derived again.

    Triggers only insert marks, so writers never wait for each other or for a refresh.
    """

    table_name = models.CharField(max_length=40)
    key = models.BigIntegerField()

    class Meta:
        indexes = [models.Index(fields=["table_name", "key"], name="stale_marks_by_key")]

    def __str__(self) -> str:
        return f"{self.table_name} {self.key}"


class TableComparison(models.Model):
    """The result of the last comparison of a derived table with a fresh derivation."""

    table_name = models.CharField(max_length=40, primary_key=True)
    compared_at = models.DateTimeField()
    differences = models.PositiveIntegerField()

    def __str__(self) -> str:
        return self.table_name
