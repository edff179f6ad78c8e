"""The commits between an artifact version and its predecessor."""

from django.db import models

from catalog.models.artifact import ArtifactVersion


class CommitList(models.Model):
    """The commits that CI reported for a version. Stored separately because list pages never need them."""

    version = models.OneToOneField(
        ArtifactVersion, models.CASCADE, primary_key=True, related_name="commit_list"
    )
    commits = models.JSONField()
    """Newest first; see ``catalog.artifacts.commits`` for the fields."""
    other_commits = models.JSONField(null=True, blank=True)
    """The IDs of the commits in the range that are not listed. Null if the client did not say."""
    outside_commits = models.JSONField(default=list, db_default=[], blank=True)
    """The commits outside the source paths, with the fields of ``commits``, if none is inside."""
    changed_paths = models.JSONField(null=True, blank=True)
    """The repository's files that differ from the base commit. Null if they are unknown."""

    def __str__(self) -> str:
        return f"commits of {self.version}"
