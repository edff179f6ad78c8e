"""Statements that someone produced a model version. A name in a registry proves nothing."""

from django.conf import settings
from django.db import models

from common.http.url_fields import URLField
from models_registry.models.version import ModelVersion


class Voucher(models.Model):
    """It covers every imported version of the project with its digest, such as a copy."""

    version = models.ForeignKey(ModelVersion, models.PROTECT, related_name="vouchers")
    digest = models.CharField(max_length=71, blank=True, db_index=True)
    """Empty until the version's import is complete, unless the caller has hashed the files."""
    vouched_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    """A person, the issuer of an unconfirmed credential, or the service account of a confirmed job."""
    is_in_person = models.BooleanField(default=False, db_default=False)
    """Whether the person vouched themselves. Anyone who can run a job can use its issuer's credential."""
    vouched_at = models.DateTimeField(auto_now_add=True)
    repository = models.CharField(max_length=500, blank=True)
    commit = models.CharField(max_length=64, blank=True)
    build_url = URLField(max_length=500, blank=True)
    authors = models.JSONField(default=list, blank=True)
    """The job's commit authors and the users who started it, as in ``ArtifactVersion.authors``."""
    problem = models.TextField(blank=True)
    """Why a job's authors are unknown. Its voucher then only excludes those that it names."""

    class Meta:
        ordering = ["pk"]

    def __str__(self) -> str:
        return f"voucher for {self.version}"
