"""The search index, which is filled asynchronously so that writers never wait for it."""

from django.contrib.postgres.indexes import GinIndex
from django.contrib.postgres.search import SearchVectorField
from django.db import models


class Words(models.Model):
    """The search terms of one entry, as extracted by ``audit_words_of``."""

    event_id = models.BigIntegerField(primary_key=True)
    words = SearchVectorField()

    class Meta:
        app_label = "audit"
        indexes = [GinIndex(fields=["words"], name="audit_by_words")]

    def __str__(self) -> str:
        return f"words of event {self.event_id}"


class WordsCursor(models.Model):
    """Indexing progress: the first ``size`` leaves of the log ``origin`` are indexed."""

    id = models.SmallIntegerField(primary_key=True)
    origin = models.TextField()
    size = models.BigIntegerField()

    class Meta:
        app_label = "audit"
        constraints = [models.CheckConstraint(condition=models.Q(id=1), name="audit_one_cursor")]

    def __str__(self) -> str:
        return f"{self.size} of {self.origin}"
