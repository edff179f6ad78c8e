"""Model versions, with a snapshot of their MLflow data at import.

MLflow redacts the source, run and user of a deleted version, and allows a run's tags and metrics to
be edited. Gatehouse therefore keeps its own copy. Only metrics and parameters are read again, and
``EarlierMetrics`` keeps what they replace.
"""

from copy import copy
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any

from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.indexes import GinIndex
from django.db import models
from django.utils import timezone

from catalog.models import ArtifactKind, ArtifactVersion, Project
from models_registry.models.problems import (
    MessageField,
    VersionProblem,
    build_mismatch_filter,
    is_in_legacy_message,
)
from models_registry.models.proof import DigestProof
from models_registry.models.registered_model import RegisteredModel
from models_registry.models.registry_kind import DEFAULT_KIND

if TYPE_CHECKING:
    from catalog.models import User

MODELS_SCHEME = "models:/"
"""Starts the source of a version of a logged model, or of a copy of another version."""


class Intake(models.TextChoices):
    """The import status of a version."""

    WAITING = "waiting", "Waiting for files to be read"
    COMPLETE = "complete", "Complete"


class DigestBasis(models.TextChoices):
    """The data that a version's digest covers."""

    UNKNOWN = "", "Not yet known"
    FILES = "files", "Model files, read by Gatehouse"
    PINNED = "pinned", "Model files, pinned by the store"
    RECORD = "record", "Registry metadata (the files could not be read)"


class IntegrityOutcome(models.TextChoices):
    """Whether the registry still holds what a version's digest covers."""

    SAME = "same", "Unchanged"
    DIFFERENT = "different", "Changed"
    UNKNOWN = "unknown", "Unknown"


class ModelVersionQuerySet(models.QuerySet["ModelVersion"]):
    def visible_to(self, user: "User") -> ModelVersionQuerySet:
        """Return the versions in projects that the user can view."""
        return self.filter(model__registry__project__in=Project.objects.visible_to(user))

    def waiting_for_files(self) -> ModelVersionQuerySet:
        """Return the versions whose files are due to be read, oldest first."""
        due = self.filter(intake=Intake.WAITING, gone_at=None, intake_due_at__lte=timezone.now())
        return due.order_by("pk")

    def refreshable(self) -> ModelVersionQuerySet:
        """Return the versions whose metrics can be read again. Matches ``is_refreshable``."""
        return self.filter(
            ~models.Q(run_id="", mlflow_model_id="") | models.Q(source__startswith=MODELS_SCHEME),
            intake=Intake.COMPLETE,
            model__registry__kind=DEFAULT_KIND,
            model__registry__is_active=True,
        )

    def prompts(self) -> ModelVersionQuerySet:
        """Return the prompt versions whose evaluations can be read."""
        return self.filter(
            model__artifact__kind=ArtifactKind.PROMPT,
            artifact_version__isnull=False,
            gone_at=None,
            model__registry__kind=DEFAULT_KIND,
            model__registry__is_active=True,
        )

    def with_scores(self) -> ModelVersionQuerySet:
        """Return the models whose metrics, and the prompts whose evaluations, can be read."""
        return self.refreshable() | self.prompts()

    def due_for_recheck(self) -> ModelVersionQuerySet:
        """Return the mismatched versions that are due for another check."""
        now = timezone.now()
        due = models.Q(confirmed_at__lte=now - timedelta(hours=1)) | models.Q(
            build_mismatch_filter(VersionProblem.UNREADABLE_FILES),
            confirmed_at__lte=now - timedelta(minutes=1),
        )
        return self.filter(due).exclude(mismatch="")

    def due_while_deployed(self) -> ModelVersionQuerySet:
        """Return the versions whose periodic check is due if they are deployed, longest due first."""
        due = models.Q(check_due_at=None) | models.Q(check_due_at__lte=timezone.now())
        rows = self.filter(due, gone_at=None, model__registry__is_active=True)
        return rows.order_by(models.F("check_due_at").asc(nulls_first=True), "pk")


class ModelVersion(models.Model):
    """A version of a registered model. Becomes an artifact version once its digest is known.

    Snapshot fields are written once, at import. Live fields follow MLflow: ``status``, ``stage``,
    ``description``, ``tags`` and the aliases (``RegisteredModel.aliases``).
    """

    model = models.ForeignKey(RegisteredModel, models.PROTECT, related_name="versions")
    number = models.PositiveIntegerField()
    """MLflow's version: 1, 2, 3 … within its model."""
    artifact_version = models.OneToOneField(
        ArtifactVersion, models.PROTECT, null=True, blank=True, related_name="model_version"
    )
    """Null until the digest is known. The version cannot be released before then."""
    intake = models.CharField(max_length=10, choices=Intake, default=Intake.WAITING)
    intake_due_at = models.DateTimeField(default=timezone.now)
    """When the files are next due to be read or, while leased, when the lease expires."""
    intake_tries = models.PositiveSmallIntegerField(default=0)
    taken_in_at = models.DateTimeField(auto_now_add=True)
    registered_at = models.DateTimeField(null=True, blank=True)
    """When it was registered in MLflow."""

    # Live fields, as of the last sync.
    status = models.CharField(max_length=40, blank=True)
    """``READY``, ``PENDING_REGISTRATION`` or ``FAILED_REGISTRATION``."""
    stage = models.CharField(max_length=40, blank=True)
    """MLflow's old stages (``Staging``, ``Production``, ``Archived``); read only."""
    description = models.TextField(blank=True)
    tags = models.JSONField(default=dict)
    gone_at = models.DateTimeField(null=True, blank=True)
    """When its deletion in MLflow was detected."""
    fingerprint = models.CharField(max_length=64, blank=True)

    # The integrity check: whether the registry still has the same version and the same files.
    confirmed_at = models.DateTimeField(null=True, blank=True)
    """When MLflow last responded to the check."""
    mismatch = models.TextField(blank=True, db_default="")
    """Describes how MLflow's version differs. Empty if it matches."""
    confirming_until = models.DateTimeField(null=True, blank=True)
    """When the lease for a running check expires."""
    check_summary = models.TextField(blank=True, default="", db_default="")
    """How the last completed check compared the files."""
    check_error = models.TextField(blank=True, default="", db_default="")
    """Why the registry did not respond to the last check. Empty if it did."""
    check_due_at = models.DateTimeField(null=True, blank=True)
    """When to check again if the version is deployed. Null means now."""
    file_fingerprints = models.JSONField(default=dict, db_default={})
    """``{path: fingerprint}``: the store's checksum or ETag of each file when it last matched."""
    run_deleted_at = models.DateTimeField(null=True, blank=True)
    """When the check found that the source run was deleted."""

    # Reading the metrics again, for evaluations that were logged after the import.
    metrics_read_at = models.DateTimeField(null=True, blank=True)
    """When the last successful read started. Null if it was imported before 0.5.0 and not read since."""
    metrics_due_at = models.DateTimeField(null=True, blank=True)
    """When a read was requested. Null if none is waiting."""
    metrics_checked_at = models.DateTimeField(null=True, blank=True)
    """When the last read started, whether or not it succeeded."""
    evaluations_since = models.DateTimeField(null=True, blank=True)
    """For a prompt: earlier runs do not count. Its last edit, or the upgrade if it was released before."""
    metric_remarks = ArrayField(models.TextField(), default=list, db_default=[], blank=True)
    """Warnings from the last read, such as values that belong to another model."""
    metrics_error = models.TextField(blank=True, default="", db_default="")
    """Why the last read failed. Empty if it succeeded."""

    # Importing plots, separately from the metrics so that a download delays no decision.
    plots_due_at = models.DateTimeField(null=True, blank=True)
    """When an import was requested. Null if none is waiting."""
    plots_checked_at = models.DateTimeField(null=True, blank=True)
    plots_fingerprint = models.TextField(blank=True, default="", db_default="")
    """Digest of the last listing whose files were all read. Empty to download them again."""
    plot_remarks = ArrayField(models.TextField(), default=list, db_default=[], blank=True)
    """What the last import skipped, and why."""

    # Snapshot: provenance.
    source = models.TextField(blank=True)
    """As registered, such as ``models:/m-…`` or ``s3://bucket/path``."""
    download_uri = models.TextField(blank=True)
    """The location of the files, as resolved by MLflow. May be ``mlflow-artifacts:/…``."""
    mlflow_model_id = models.CharField(max_length=100, blank=True)
    run_id = models.CharField(max_length=100, blank=True)
    run_name = models.TextField(blank=True)
    run_link = models.TextField(blank=True)
    experiment_id = models.CharField(max_length=100, blank=True)
    run_status = models.CharField(max_length=40, blank=True)
    run_began_at = models.DateTimeField(null=True, blank=True)
    run_ended_at = models.DateTimeField(null=True, blank=True)
    run_tags = models.JSONField(default=dict)
    parameters = models.JSONField(default=dict)
    """``{name: value}``, with string values as in MLflow."""
    metrics = models.JSONField(default=list)
    """The model's latest value per metric and dataset.

    The format is ``[{"key", "value", "step", "at", "said"?, "dataset"?, "dataset_digest"?, "run"?,
    "earlier"?, "is_ambiguous"?}]``. ``run`` is set unless the version's own run logged the value.
    ``earlier`` has the lowest and the highest result that the value replaced. With ``is_ambiguous``, they
    may not have been replaced, and must pass too.
    ``value`` is a number, or null with ``said`` set to ``NaN``, ``Infinity`` or ``-Infinity``.
    ``at`` is Unix time in milliseconds.
    """
    datasets = models.JSONField(default=list)
    """``[{"name", "digest", "strength", "source_type", "source", "context", "columns", "said"?}]``.

    ``strength`` is ``strong`` (identifies content), ``weak`` (MLflow's own 8 digits over the first
    rows) or ``none``; ``columns`` is ``[[name, type], …]`` where MLflow knows them; ``said`` is
    MLflow's own digest where the source names the state better (a Delta version, a commit).
    """
    git_commit = models.CharField(max_length=64, blank=True)
    git_branch = models.CharField(max_length=255, blank=True)
    git_repository = models.CharField(max_length=500, blank=True)
    git_dirty = models.BooleanField(null=True, blank=True)
    """Whether the working copy had uncommitted changes. Null if unknown."""
    trained_by = models.CharField(max_length=254, blank=True)
    """The trainer, as the registry's client reported. Personal data, so never a plain audit fact."""
    run_started_by = models.CharField(max_length=254, blank=True, default="", db_default="")
    """The user that the run was created with, if its tag ``mlflow.user`` names another."""
    registered_by = models.CharField(max_length=254, blank=True)
    """The user who registered the version. MLflow leaves it empty, even with authentication."""
    license = models.TextField(blank=True, default="", db_default="")
    """As the model's publisher declares it, such as ``apache-2.0``."""
    card = models.TextField(blank=True, default="", db_default="")
    """The registry's own model card, such as a Hugging Face README.md."""
    snapshot_digest = models.CharField(max_length=71, blank=True)
    """Digest of the snapshot fields above, as recorded in the import's audit entry."""

    # Snapshot: the model's files.
    flavours = models.JSONField(default=dict)
    """``{flavour: {…}}`` of the MLmodel file, such as ``{"sklearn": {"sklearn_version": "1.9.1"}}``."""
    signature = models.JSONField(default=dict)
    """``{"inputs": [{"name", "type"}], "outputs": […], "params": […]}`` of the MLmodel file."""
    files = models.JSONField(default=list)
    """``[{"path", "size", "sha256"}]``, sorted by path. Empty if the files could not be read."""
    size = models.BigIntegerField(null=True, blank=True)
    """Total size of the files in bytes."""
    digest_basis = models.CharField(
        max_length=10, choices=DigestBasis, default=DigestBasis.UNKNOWN, blank=True
    )
    digest_sentence = models.TextField(blank=True)
    """What the digest covers, or why the files could not be read."""
    remarks = ArrayField(models.TextField(), default=list)
    """Warnings about missing or truncated snapshot data."""
    problems = models.JSONField(
        default=dict, db_default=models.Value({}, models.JSONField()), blank=True
    )
    """``{field: {"message", "codes"}}``. Use ``set_message`` and ``has_problem``."""

    objects = ModelVersionQuerySet.as_manager()

    class Meta:
        ordering = ["-number"]
        constraints = [
            models.UniqueConstraint(fields=["model", "number"], name="model_version_number_once"),
            models.CheckConstraint(
                condition=models.Q(intake__in=Intake.values), name="intake_is_known"
            ),
            models.CheckConstraint(
                condition=models.Q(digest_basis__in=DigestBasis.values),
                name="digest_basis_is_known",
            ),
            models.CheckConstraint(
                condition=models.Q(intake="waiting", artifact_version=None, digest_basis="")
                | models.Q(
                    intake="complete",
                    artifact_version__isnull=False,
                    digest_basis__in=["files", "pinned", "record"],
                ),
                name="a_complete_version_is_an_artifact_version",
            ),
        ]
        indexes = [
            models.Index(
                fields=["id"], condition=models.Q(intake="waiting"), name="versions_without_digest"
            ),
            models.Index(
                fields=["confirmed_at"], condition=~models.Q(mismatch=""), name="versions_in_doubt"
            ),
            models.Index(
                fields=["metrics_due_at"],
                condition=models.Q(metrics_due_at__isnull=False),
                name="versions_with_metrics_due",
            ),
            models.Index(
                fields=["plots_due_at"],
                condition=models.Q(plots_due_at__isnull=False),
                name="versions_with_plots_due",
            ),
            GinIndex(
                fields=["datasets"], opclasses=["jsonb_path_ops"], name="versions_by_their_data"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.model.name} {self.number}"

    def get_metrics_at(self, at: datetime) -> list[dict[str, Any]]:
        """Return the metrics that gates read at that time. Reads ``earlier_metrics``."""
        records = (row.metrics for row in self.earlier_metrics.all() if row.replaced_at > at)
        return list(next(records, self.metrics))

    @property
    def is_refreshable(self) -> bool:
        """Whether its metrics can be read again. Reads the registry."""
        registry = self.model.registry
        has_source = bool(
            self.run_id or self.mlflow_model_id or self.source.startswith(MODELS_SCHEME)
        )
        is_readable = registry.kind == DEFAULT_KIND and registry.is_active
        return has_source and is_readable and self.intake == Intake.COMPLETE

    @property
    def authenticated_creator(self) -> str:
        """``registered_by``, if the registry verified that it is one user's name. Reads the registry."""
        is_verified = self.model.registry.product.authenticates_creator and not self.trained_by
        return self.registered_by if is_verified else ""

    @property
    def aliases(self) -> list[str]:
        """The aliases that point to this version as of the last sync. Requires the model."""
        return sorted(name for name, number in self.model.aliases.items() if number == self.number)

    @property
    def digest(self) -> str:
        """The artifact version's digest, or an empty string until the import is complete."""
        return self.artifact_version.digest if self.artifact_version else ""

    @property
    def digest_proof(self) -> DigestProof:
        """What the digest proves. Nothing is proven until the import is complete."""
        return DigestProof(self.digest_basis or DigestProof.CLAIMED)

    @property
    def digest_proof_label(self) -> str:
        """The proof as pages name it. A prompt has no files. Reads the model's artifact."""
        return "Text and configuration hashed" if self.model.is_prompt else self.digest_proof.label

    def set_message(
        self, field: MessageField, message: str | list[str], *problems: VersionProblem | None
    ) -> None:
        """Set a message with its codes. The caller saves the field and ``problems``."""
        setattr(self, field, message)
        self.problems[field] = {"message": copy(message), "codes": list(filter(None, problems))}

    def has_problem(self, problem: VersionProblem) -> bool:
        message, coded = getattr(self, problem.field), self.problems.get(problem.field)
        if coded and coded["message"] == message:
            return problem in coded["codes"]
        return is_in_legacy_message(problem, message)

    @property
    def integrity(self) -> IntegrityOutcome:
        """The outcome of the last check. A difference stands until a check finds a match."""
        if self.mismatch and not self.has_problem(VersionProblem.UNREADABLE_FILES):
            return IntegrityOutcome.DIFFERENT
        if self.mismatch or self.check_error or self.confirmed_at is None:
            return IntegrityOutcome.UNKNOWN
        return IntegrityOutcome.SAME

    @property
    def integrity_message(self) -> str:
        """Explains ``integrity``."""
        if self.confirmed_at is None and not self.check_error:
            return "Not checked since the import. A version is checked before and while it is deployed."
        return self.mismatch or self.check_error or self.check_summary

    @property
    def registry_url(self) -> str:
        """The link to the version in its registry, if any. Reads the model's registry and artifact."""
        return "" if self.gone_at else self.model.get_registry_url(self.number)

    @property
    def run_url(self) -> str:
        """The link to the training run, if any. Reads the model's registry."""
        if self.run_deleted_at or not (self.run_id and self.experiment_id):
            return ""
        registry = self.model.registry
        return registry.product.build_run_url(registry, self.experiment_id, self.run_id)

    @property
    def audit_stream(self) -> str:
        return f"model-version/{self.pk}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "model-version", "id": self.pk, "label": f"{self.model.name} {self.number}"}

    @property
    def audit_project(self) -> str:
        return self.model.registry.project.slug
