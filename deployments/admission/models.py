"""An environment's enforcement mode with its last check, and the times when it was bypassed."""

from datetime import timedelta
from typing import Final

from django.conf import settings
from django.db import models
from django.db.models import Exists, F, OuterRef, Q
from django.utils import timezone

from catalog.models import Bar, Environment
from common.leases import Lease, build_unleased_filter
from deployments.admission.manifests import POLICY_VERSION
from deployments.admission.states import Mode, ProbeResult
from deployments.models import Cluster, Deployment
from models_registry.models import Finding
from releases.models.review import ReviewOutcome

LEASE_DURATION: Final = timedelta(seconds=60)


class EnforcementQuerySet(models.QuerySet["Enforcement"]):
    def managed(self) -> EnforcementQuerySet:
        """Return the rows that are turned on, or whose allowlist has yet to be turned off."""
        is_on = ~Q(mode=Mode.OFF) & Q(environment__retired_at=None)
        is_on_in_cluster = Q(allowlist__mode__in=[Mode.WARN, Mode.ENFORCE])
        return self.filter(is_on | is_on_in_cluster).exclude(cluster=None)

    def outdated(self) -> EnforcementQuerySet:
        """Return the rows whose cluster has the policies of an earlier version."""
        return self.managed().filter(policy_version__lt=POLICY_VERSION)

    def due(self) -> EnforcementQuerySet:
        """Return the rows whose check is scheduled, or predates a change that affects it."""
        now, checked_at = timezone.now(), OuterRef("checked_at")
        revision = F("environment__target__revision")
        deployments = Deployment.objects.filter(
            Q(started_at__gte=checked_at) | Q(finished_at__gte=checked_at),
            environment=OuterRef("environment"),
            replaced_by=None,
        )
        return self.managed().filter(
            build_unleased_filter(now),
            Q(next_check_at__lte=now)
            | Q(checked_at__gt=now)  # the clock was set back
            | Q(error="", probe_error="") & ~Q(probed_target_revision=revision)
            | Exists(deployments)
            | Exists(Bar.objects.active().filter(barred_at__gte=checked_at)),
        )


class Enforcement(models.Model):
    """The mode that users chose, and what a worker last wrote to and saw in the cluster."""

    environment = models.OneToOneField(Environment, models.PROTECT, related_name="enforcement")
    mode = models.CharField(max_length=10, choices=Mode, default=Mode.OFF)
    cluster = models.ForeignKey(Cluster, models.SET_NULL, null=True, related_name="+")
    namespace = models.CharField(max_length=63)
    """Copied from the target, so that the allowlist can be turned off after the target has moved."""
    allowlist = models.JSONField(default=dict)
    """The ``spec`` that was last written."""
    tags = models.JSONField(default=dict)
    """The tag references under which approved images have run, by digest."""
    uncovered = models.JSONField(default=list)
    """``[{workload, image}]`` for the images in use that the allowlist does not admit."""
    scanned_at = models.DateTimeField(null=True)
    error = models.TextField(blank=True)
    """Why the last check could not update the allowlist."""
    probe = models.CharField(max_length=10, choices=ProbeResult, blank=True)
    """The last conclusive probe."""
    probed_at = models.DateTimeField(null=True)
    probed_revision = models.CharField(max_length=64, blank=True)
    """The revision of the allowlist that the policy used for that probe."""
    probe_error = models.TextField(blank=True)
    """Why the last probe was inconclusive."""
    probed_target_revision = models.PositiveIntegerField(default=0)
    """The target's revision at that probe. It changes when the cluster's URL or credentials do."""
    incident = models.CharField(max_length=63, blank=True)
    """The namespace's incident label at that probe."""
    policy_version = models.PositiveSmallIntegerField(null=True)
    """The version of the policy that answered that probe."""
    checked_at = models.DateTimeField(null=True)
    """When the last completed check started."""
    checked_deployment = models.BigIntegerField(null=True)
    """The ID of the deployment that was in progress at that check."""
    next_check_at = models.DateTimeField(default=timezone.now)
    lease_until = models.DateTimeField(null=True)

    objects = EnforcementQuerySet.as_manager()

    class Meta:
        constraints = [
            models.CheckConstraint(
                condition=Q(mode__in=Mode.values), name="enforcement_mode_is_known"
            ),
        ]

    def __str__(self) -> str:
        return f"admission enforcement of {self.environment}"

    @property
    def lease(self) -> Lease[Enforcement]:
        return Lease(self, LEASE_DURATION, holder_field=None)

    @property
    def effective_mode(self) -> str:
        """The mode to apply. Nothing can be deployed to a retired environment, so it is off there."""
        return Mode.OFF if self.environment.retired_at else self.mode

    @property
    def applied_mode(self) -> str:
        """The mode in the cluster's allowlist."""
        return str(self.allowlist.get("mode", Mode.OFF))

    @property
    def is_rejecting(self) -> bool:
        """Whether the cluster rejected unapproved images when it last gave an answer."""
        return self.probe == ProbeResult.REJECTED

    @property
    def is_confirmed(self) -> bool:
        """Whether the policy is known to use the allowlist that was last written."""
        return bool(self.probed_revision == self.allowlist.get("revision"))


class BreakGlass(models.Model):
    """A period in which enforcement was bypassed in the cluster, and its review."""

    environment = models.ForeignKey(Environment, models.PROTECT, related_name="break_glasses")
    finding = models.OneToOneField(Finding, models.PROTECT, null=True, related_name="+")
    incident = models.CharField(max_length=63, blank=True)
    detected_at = models.DateTimeField(default=timezone.now)
    ended_at = models.DateTimeField(null=True)
    review_due_at = models.DateTimeField(null=True)
    """Set when it ends."""
    reviewed_at = models.DateTimeField(null=True)
    reviewed_by = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, related_name="+"
    )
    outcome = models.CharField(max_length=10, choices=ReviewOutcome, blank=True)
    notes = models.TextField(blank=True)

    class Meta:
        ordering = ["-id"]
        constraints = [
            models.UniqueConstraint(
                fields=["environment"],
                condition=Q(ended_at=None),
                name="one_active_break_glass_per_environment",
            ),
        ]

    def __str__(self) -> str:
        return f"break-glass {self.pk}"

    @property
    def needs_review(self) -> bool:
        return self.ended_at is not None and self.reviewed_at is None
