"""The evidence pack model. Each row is also the build job, which a worker leases."""

from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.db import models
from django.db.models import Q
from django.utils import timezone

from assurance.packs.scope import PackScope

if TYPE_CHECKING:
    from catalog.access.audit_log_readers import AuditScope


class PackState(models.TextChoices):
    WAITING = "waiting", "Waiting"
    BUILDING = "building", "Building"
    READY = "ready", "Ready"
    FAILED = "failed", "Failed"


class PackQuerySet(models.QuerySet["Pack"]):
    def within(self, reach: "AuditScope") -> PackQuerySet:
        """Return the packs whose entire content the user can read."""
        return self if reach.is_global else self.filter(project__in=reach.projects)

    def claimable(self) -> PackQuerySet:
        """Return the packs that are waiting or whose build lease has expired."""
        now = timezone.now()
        return self.filter(
            Q(state=PackState.WAITING) | Q(state=PackState.BUILDING, lease_until__lte=now)
        ).order_by("pk")


class Pack(models.Model):
    """An evidence pack."""

    requested_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    created_at = models.DateTimeField(auto_now_add=True)
    request_event = models.BigIntegerField(null=True)
    """The ID of the request event. The pack uses a checkpoint that covers this event."""
    project = models.TextField(null=True)  # noqa: DJ001 -- the scope's, for reading; not every pack has one
    scope = models.JSONField()
    state = models.CharField(max_length=10, choices=PackState, default=PackState.WAITING)
    steps = models.JSONField(default=list)
    """Build progress, as ``[{"title": …, "done": …, "total": …}]``."""
    reason = models.TextField(blank=True)
    lease_holder = models.CharField(max_length=120, blank=True)
    lease_until = models.DateTimeField(null=True)
    finished_at = models.DateTimeField(null=True)
    sha256 = models.CharField(max_length=64, blank=True)
    manifest_sha256 = models.CharField(max_length=64, blank=True)
    removed_at = models.DateTimeField(null=True)
    """When the file was deleted because of an erasure or the retention period."""
    size = models.BigIntegerField(null=True)
    entries = models.BigIntegerField(null=True)
    checkpoint_size = models.BigIntegerField(null=True)
    omitted_attachments = models.JSONField(null=True)
    """The number of sampled attachments that are not in the file, by reason. Null if unknown."""

    objects = PackQuerySet.as_manager()

    class Meta:
        db_table = "audit_pack"
        ordering = ["-id"]
        constraints = [
            models.CheckConstraint(
                condition=Q(state__in=PackState.values), name="audit_pack_state_is_known"
            ),
            models.CheckConstraint(
                condition=~Q(state="ready") | ~Q(sha256=""), name="audit_a_ready_pack_has_its_hash"
            ),
        ]
        indexes = [
            models.Index(
                fields=["id"],
                condition=Q(state__in=["waiting", "building"]),
                name="audit_packs_to_build",
            ),
        ]

    def __str__(self) -> str:
        return f"evidence pack {self.pk}"

    @property
    def parsed_scope(self) -> PackScope:
        return PackScope.of(self.scope)

    @property
    def is_finished(self) -> bool:
        return self.state in {PackState.READY, PackState.FAILED}

    @property
    def file_name(self) -> str:
        return f"gatehouse-pack-{self.pk}.zip"

    @property
    def stored_name(self) -> str:
        """The path in the pack storage."""
        return f"{self.sha256[:2]}/{self.sha256}.zip"

    @property
    def audit_stream(self) -> str:
        return f"evidence-pack/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "evidence-pack", "id": self.pk, "label": str(self)}

    @property
    def audit_project(self) -> str | None:
        return self.project
