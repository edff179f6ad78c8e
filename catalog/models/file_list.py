"""The files of an artifact version that is a folder."""

from django.db import models

from catalog.models.artifact import ArtifactVersion


class FileList(models.Model):
    """What a snapshot compares a folder with. Stored separately because pages never need it."""

    version = models.OneToOneField(
        ArtifactVersion, models.CASCADE, primary_key=True, related_name="file_list"
    )
    files = models.JSONField()
    """``[{"path", "size", "sha256"}]``, sorted by path, without the version's excluded paths."""
    digest = models.CharField(max_length=71)
    """The digest of these files. The version's digest also covers the excluded ones."""
    count = models.PositiveIntegerField()

    def __str__(self) -> str:
        return f"files of {self.version}"
