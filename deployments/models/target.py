"""Clusters, deployment targets and workload bindings."""

from typing import Any

from django.contrib.postgres.fields import ArrayField
from django.core.validators import MaxValueValidator, RegexValidator
from django.db import models

from catalog.models import Artifact, Environment
from common.db.compiled_query import compiled_query
from common.http.url_fields import URLField
from deployments.models.model_binding import ModelBinding

DNS_LABEL = RegexValidator(
    r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\Z",
    "Use 1 to 63 lowercase letters, digits and hyphens, starting and ending with a letter or digit.",
)
DNS_NAME = RegexValidator(
    r"^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?\Z",
    "Use a valid Kubernetes name: 1 to 63 lowercase letters, digits, dots and hyphens.",
)
FILE_NAME = RegexValidator(
    r"^[A-Za-z0-9]([A-Za-z0-9._-]{0,98}[A-Za-z0-9])?\Z",
    "Enter a file name without a path, using letters, digits, dots, hyphens and underscores.",
)
MAX_REPLICAS = 1000
SHARED_DESTINATION_KIND = "shared_destination"
"""The kind of finding for an overlap without a ``ReviewedOverlap``."""


class Cluster(models.Model):
    """A Kubernetes API server. Its credentials are a mounted file, and only the file name is stored."""

    name = models.CharField(max_length=63, unique=True, validators=[DNS_LABEL])
    server = URLField(max_length=300, blank=True)
    """The API server URL. If empty, it comes from the kubeconfig or the pod's service account."""
    credentials = models.CharField(max_length=100, blank=True, validators=[FILE_NAME])
    """A kubeconfig or bearer token file in KUBERNETES_CREDENTIALS_DIR.

    If empty, in-cluster credentials are used.
    """
    shared_namespaces = ArrayField(
        models.CharField(max_length=63, validators=[DNS_LABEL]),
        default=list,
        db_default=models.Value([], ArrayField(models.CharField(max_length=63))),
        blank=True,
    )
    """The namespaces that several projects may use, each with its own label selector."""
    created_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        ordering = ["name"]

    def __str__(self) -> str:
        return self.name

    def get_targets(self) -> models.QuerySet[Target]:
        """Return the targets that have their workloads or their reconciler here."""
        return Target.objects.filter(models.Q(cluster=self) | models.Q(reconciler_cluster=self))

    @property
    def audit_stream(self) -> str:
        return f"cluster/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        """The cluster's identity in an audit entry."""
        return {"type": "cluster", "id": self.pk, "label": self.name}

    @property
    def audit_project(self) -> None:
        return


class Target(models.Model):
    """An environment's deployment target: its executor and that executor's settings."""

    environment = models.OneToOneField(Environment, models.PROTECT, related_name="target")
    executor = models.CharField(max_length=40)
    """The kind of an executor in ``deployments.executors``."""
    cluster = models.ForeignKey(
        Cluster, models.PROTECT, null=True, blank=True, related_name="targets"
    )
    reconciler_cluster = models.ForeignKey(
        Cluster, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """Where a GitOps target's reconciler is, if not in ``cluster``."""
    namespace = models.CharField(max_length=63, blank=True, validators=[DNS_LABEL])
    webhook_url = URLField(max_length=500, blank=True)
    webhook_secret = models.CharField(max_length=100, blank=True, validators=[FILE_NAME])
    """Name of the file in settings.WEBHOOK_SECRETS_DIR that holds the signing secret."""
    options = models.JSONField(default=dict, blank=True)
    """The executor's fields that have no column, by name."""
    timeout_seconds = models.PositiveIntegerField(default=600)
    revision = models.PositiveIntegerField(default=1)
    """Incremented when the target or its bindings change. Part of the approval statement."""
    polled_at = models.DateTimeField(null=True, blank=True)
    """When the last recorded reading of a polled target began, or its sources were last combined."""
    reported_until = models.DateTimeField(null=True, blank=True)
    """When the next snapshot source becomes overdue. None if the environment has no source."""
    reports_match = models.BooleanField(default=False, db_default=False)
    """Whether every source has reported only the deployed versions since their deployment."""
    unregistered_at = models.DateTimeField(null=True, blank=True)
    """When a job last deployed a version without a release, in report-only mode."""
    repository_history = models.JSONField(null=True, blank=True)
    """A GitOps target's repository and files. See ``gitops.identity`` and ``gitops.file_usage``."""
    model_bindings = models.JSONField(
        default=list, db_default=models.Value([], models.JSONField()), blank=True
    )
    """Not ``WorkloadBinding`` rows, because version 0.5.0 would write their artifacts as images."""

    class Meta:
        constraints = [
            models.CheckConstraint(
                condition=models.Q(executor__regex=r"^[a-z][a-z0-9_-]*$"),
                name="target_executor_is_a_name",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.environment} by {self.executor}"

    def get_clusters(self) -> set[Cluster]:
        """Return the clusters whose credentials the target uses."""
        return {cluster for cluster in (self.cluster, self.reconciler_cluster) if cluster}

    def get_model_bindings(self) -> list[ModelBinding]:
        return [ModelBinding(**fields) for fields in self.model_bindings]

    def get_all_bindings(self) -> list[WorkloadBinding | ModelBinding]:
        return [*self.bindings.all(), *self.get_model_bindings()]

    def get_bound_workloads(self) -> set[tuple[str, str]]:
        """Return the kind and name of each workload that has a binding."""
        return {(binding.workload_kind, binding.workload) for binding in self.get_all_bindings()}

    @property
    def audit_stream(self) -> str:
        """Events about the target belong to its environment."""
        return self.environment.audit_stream

    @property
    def audit_object(self) -> dict[str, Any]:
        """The target's identity in an audit entry."""
        label = f"target of {self.environment.audit_object['label']}"
        return {"type": "target", "id": self.pk, "label": label}

    @property
    def audit_project(self) -> str:
        return self.environment.project.slug


def find_target(environment_id: int) -> Target | None:
    """Return the environment's target with its cluster, if it has one."""
    return next(iter(_load_target(environment_id)), None)


@compiled_query("cluster")
def _load_target(environment_id: int) -> models.QuerySet[Target]:
    return Target.objects.filter(environment=environment_id)


class ReviewedOverlap(models.Model):
    """A second person has approved that two environments share a destination. Stored in both directions."""

    environment = models.ForeignKey(Environment, models.PROTECT, related_name="+", db_index=False)
    other = models.ForeignKey(Environment, models.PROTECT, related_name="+")

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["environment", "other"], name="overlap_reviewed_once"),
        ]

    def __str__(self) -> str:
        return f"{self.environment} and {self.other}"


class WorkloadBinding(models.Model):
    """Binds an image to a container, or a model to an InferenceService."""

    target = models.ForeignKey(Target, models.PROTECT, related_name="bindings")
    artifact = models.ForeignKey(Artifact, models.PROTECT, related_name="+")
    workload_kind = models.CharField(max_length=40, default="Deployment")
    """A kind defined in ``deployments.executors.kubernetes.workloads``."""
    workload = models.CharField(max_length=63, validators=[DNS_NAME])
    container = models.CharField(max_length=63, blank=True, validators=[DNS_LABEL])
    """Empty for an InferenceService."""
    security_context = models.JSONField(default=dict, blank=True)
    """The container's security context in Kubernetes format. If empty, the workload's own is kept."""
    replicas = models.PositiveSmallIntegerField(
        null=True, blank=True, validators=[MaxValueValidator(MAX_REPLICAS)]
    )
    """For a Deployment, used only when Gatehouse creates it. For an InferenceService, ``minReplicas``."""
    adopt = models.BooleanField(default=False)
    """Whether to take ownership of the image from another field manager, such as kubectl or Helm."""
    model_format = models.CharField(max_length=40, blank=True, validators=[DNS_LABEL])
    """The KServe model format, such as ``sklearn``. If empty, it is derived from the model's flavors."""
    runtime = models.CharField(max_length=63, blank=True, validators=[DNS_NAME])
    """A serving runtime in the cluster. If empty, KServe selects one."""
    service_account = models.CharField(
        max_length=63, blank=True, default="", db_default="", validators=[DNS_NAME]
    )
    """The predictor's service account, whose secrets KServe uses to download the model."""
    resources = models.JSONField(default=dict, db_default={}, blank=True)
    """The model container's ``requests`` and ``limits``. If empty, KServe's defaults apply."""
    serving_mode = models.CharField(max_length=10, default="Standard")
    """The KServe mode, ``Standard`` or ``Knative``. It cannot change after the service is created."""
    canary_percents = ArrayField(models.PositiveSmallIntegerField(), default=list, blank=True)
    """The traffic percentages that a new model receives, in order. If empty, all traffic moves at once."""
    canary_hold_seconds = models.PositiveIntegerField(default=60)
    """The duration of each canary step."""

    class Meta:
        ordering = ["id"]
        constraints = [
            models.UniqueConstraint(
                fields=["target", "workload_kind", "workload", "container"],
                name="one_artifact_per_container",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.artifact} → {self.place}"

    @property
    def artifact_name(self) -> str:
        return self.artifact.name

    @property
    def place(self) -> str:
        """The workload and container as display text."""
        if self.container:
            return f"{self.workload}/{self.container}"
        return f"{self.workload_kind} {self.workload}"

    @property
    def canary_description(self) -> str:
        """The canary steps as display text. Empty if there are none."""
        if not self.canary_percents:
            return ""
        parts = ", ".join(str(percent) for percent in self.canary_percents)
        return f"canary steps: {parts}% of traffic, {self.canary_hold_seconds} seconds each"
