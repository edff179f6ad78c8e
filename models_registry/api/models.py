"""API for models and versions imported from MLflow."""

from typing import Any

from django.db.models import Max, QuerySet
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import get_or_not_found
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import TokenScope
from models_registry.actions.request_metric_refresh import request_metric_refresh
from models_registry.models import (
    DigestBasis,
    Intake,
    IntegrityOutcome,
    ModelVersion,
    RegisteredModel,
)
from models_registry.models.finding import count_open_findings
from models_registry.sync.aliases import describe_pending_aliases


class ModelSerializer(serializers.Serializer[Any]):
    """A registered model. Releases refer to it by its artifact."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="registry.project.slug")
    registry = serializers.CharField(source="registry.name")
    name = serializers.CharField(help_text="The name in the registry.")
    artifact = serializers.CharField(source="artifact.name")
    description = serializers.CharField()
    tags = serializers.DictField(child=serializers.CharField())
    aliases = serializers.DictField(child=serializers.IntegerField())
    newest_version = serializers.IntegerField(allow_null=True)
    open_findings = serializers.IntegerField(
        help_text="Includes the findings of environments where its alias or workload is not as approved."
    )
    former_names = serializers.ListField(child=serializers.CharField())
    gone_at = serializers.DateTimeField(
        allow_null=True, help_text="When its deletion in the registry was detected."
    )


class OneModelSerializer(ModelSerializer):
    """A registered model with its pending alias updates."""

    unsettled = serializers.SerializerMethodField(
        help_text="One message for each alias update that is pending or rejected."
    )

    def get_unsettled(self, model: RegisteredModel) -> list[str]:
        """Return the status of each unfinished alias update."""
        return describe_pending_aliases(model)


class ModelVersionSummarySerializer(serializers.Serializer[Any]):
    """A model version in a list."""

    id = serializers.IntegerField()
    model = serializers.CharField(source="model.name")
    version = serializers.IntegerField(source="number")
    artifact_version = serializers.IntegerField(source="artifact_version_id", allow_null=True)
    digest = serializers.CharField(help_text="Empty until the import is complete.")
    digest_basis = serializers.ChoiceField(
        DigestBasis.choices, allow_blank=True, help_text="What the digest proves."
    )
    integrity = serializers.ChoiceField(
        IntegrityOutcome.choices,
        help_text="Whether the registry still holds what the digest covers, as of the last check.",
    )
    integrity_message = serializers.CharField()
    integrity_checked_at = serializers.DateTimeField(source="confirmed_at", allow_null=True)
    run_deleted_at = serializers.DateTimeField(allow_null=True)
    intake = serializers.ChoiceField(Intake.choices)
    aliases = serializers.ListField(child=serializers.CharField())
    stage = serializers.CharField()
    status = serializers.CharField()
    trained_by = serializers.CharField(help_text="As the registry's client reported it.")
    run_started_by = serializers.CharField(
        help_text="The user that the run was created with, if that differs from `trained_by`."
    )
    git_commit = serializers.CharField()
    registered_at = serializers.DateTimeField(allow_null=True)
    gone_at = serializers.DateTimeField(allow_null=True)


class MetricSerializer(serializers.Serializer[Any]):
    """The latest value of a metric. ``said`` holds MLflow's value if it is not a finite number."""

    key = serializers.CharField()
    value = serializers.FloatField(allow_null=True)
    step = serializers.IntegerField()
    at = serializers.IntegerField(help_text="Unix time in milliseconds.")
    said = serializers.CharField(required=False)
    dataset = serializers.CharField(required=False)
    dataset_digest = serializers.CharField(required=False)
    run = serializers.CharField(
        required=False,
        help_text="The run that logged the metric, if it is not the version's own run.",
    )
    earlier = serializers.ListField(
        child=serializers.FloatField(),
        required=False,
        help_text="The lowest and the highest result that this value replaced.",
    )
    is_ambiguous = serializers.BooleanField(
        required=False, help_text="If true, the values in `earlier` must pass too."
    )


class EarlierMetricsSerializer(serializers.Serializer[Any]):
    """A version's metrics and parameters until they were read from the registry again."""

    metrics = MetricSerializer(many=True)
    parameters = serializers.DictField(child=serializers.CharField())
    replaced_at = serializers.DateTimeField()
    is_corrected = serializers.BooleanField(
        help_text="Imported before 0.5.0, so possibly another model's."
    )


class DatasetSerializer(serializers.Serializer[Any]):
    """An input dataset of the run. ``strength`` indicates whether the digest identifies the content."""

    name = serializers.CharField()
    digest = serializers.CharField()
    strength = serializers.ChoiceField([("strong", "strong"), ("weak", "weak"), ("none", "none")])
    source_type = serializers.CharField()
    source = serializers.CharField()  # type: ignore[assignment]  # a field of that name
    context = serializers.CharField()  # type: ignore[assignment]  # likewise
    columns = serializers.ListField(child=serializers.ListField(child=serializers.CharField()))
    said = serializers.CharField(
        required=False,
        help_text="MLflow's own digest, if the source provides a more precise one.",
    )


class ModelFileSerializer(serializers.Serializer[Any]):
    """A file of the model."""

    path = serializers.CharField()
    size = serializers.IntegerField()
    sha256 = serializers.CharField()


class ModelVersionSerializer(ModelVersionSummarySerializer):
    """A model version with the snapshot taken at import."""

    project = serializers.CharField(source="model.registry.project.slug")
    description = serializers.CharField()
    tags = serializers.DictField(child=serializers.CharField())
    digest_sentence = serializers.CharField()
    source = serializers.CharField()  # type: ignore[assignment]  # a field of that name
    download_uri = serializers.CharField()
    run_id = serializers.CharField()
    run_name = serializers.CharField()
    run_status = serializers.CharField()
    run_tags = serializers.DictField(child=serializers.CharField())
    run_began_at = serializers.DateTimeField(allow_null=True)
    run_ended_at = serializers.DateTimeField(allow_null=True)
    experiment_id = serializers.CharField()
    parameters = serializers.DictField(child=serializers.CharField())
    metrics = MetricSerializer(many=True)
    earlier_metrics = EarlierMetricsSerializer(many=True)
    metrics_read_at = serializers.DateTimeField(allow_null=True)
    metrics_error = serializers.CharField(
        help_text="Why the last read failed. Empty if it succeeded."
    )
    metric_remarks = serializers.ListField(child=serializers.CharField())
    datasets = DatasetSerializer(many=True)
    git_branch = serializers.CharField()
    git_repository = serializers.CharField()
    git_dirty = serializers.BooleanField(allow_null=True)
    registered_by = serializers.CharField()
    license = serializers.CharField(help_text="As the publisher declares it. Empty if unknown.")
    card = serializers.CharField(help_text="The registry's own model card, if any.")
    flavours = serializers.DictField(child=serializers.DictField())
    signature = serializers.DictField()
    files = ModelFileSerializer(many=True)
    size = serializers.IntegerField(allow_null=True)
    remarks = serializers.ListField(child=serializers.CharField())
    snapshot_digest = serializers.CharField()
    taken_in_at = serializers.DateTimeField()


class ModelFilter(filters.FilterSet):
    """Filters for models."""

    name = filters.CharFilter()
    registry = filters.CharFilter("registry__name")
    alias = filters.CharFilter("aliases", lookup_expr="has_key")


class ModelVersionFilter(filters.FilterSet):
    """Filters for model versions."""

    version = filters.NumberFilter("number")
    intake = filters.ChoiceFilter(choices=Intake.choices)
    digest = filters.CharFilter("artifact_version__digest")
    commit = filters.CharFilter("git_commit")


class RegisteredModelViewSet(BaseViewSet):
    """Registered models."""

    tag = "models"
    serializer_class = ModelSerializer
    filterset_class = ModelFilter

    @Get("List a project's models")
    def list(self, request: Request, slug: str) -> Response:
        """Returns the models as of the last sync, including those deleted in the registry."""
        rows = RegisteredModel.objects.filter(registry__project=self.get_project(slug))
        return self.list_response(_annotate_models(rows), ModelSerializer)

    @Get("Get a model", response=OneModelSerializer)
    def read(self, request: Request, pk: int) -> Response:
        """Returns the model as of the last sync."""
        rows = _annotate_models(RegisteredModel.objects.visible_to(self.caller))
        return Response(
            OneModelSerializer(get_or_not_found(rows.filter(pk=pk), f"no model {pk}")).data
        )


class ModelVersionViewSet(BaseViewSet):
    """The versions of a model."""

    tag = "models"
    operation_prefix = "model_versions"
    serializer_class = ModelVersionSerializer
    filterset_class = ModelVersionFilter

    @Get("List the versions of a model", response=ModelVersionSummarySerializer(many=True))
    def list(self, request: Request, pk: int) -> Response:
        """Newest first."""
        model = get_or_not_found(
            RegisteredModel.objects.visible_to(self.caller).filter(pk=pk), f"no model {pk}"
        )
        rows = ModelVersion.objects.filter(model=model).select_related("model", "artifact_version")
        return self.list_response(rows, ModelVersionSummarySerializer)

    @Get("Get a model version")
    def read(self, request: Request, pk: int) -> Response:
        """Includes the import snapshot: run, parameters, metrics, datasets, source and files."""
        return Response(ModelVersionSerializer(self.get_version(pk)).data)

    @Post("Read a model version's metrics again", status=202, scope=TokenScope.ARTIFACTS)
    def refresh(self, request: Request, pk: int) -> Response:
        """Requires ``add_evidence``. Poll the version until ``metrics_read_at`` changes."""
        version = self.get_version(pk)
        request_metric_refresh(version, by=self.caller)
        return Response(ModelVersionSerializer(version).data, status=202)

    def get_version(self, pk: int) -> ModelVersion:
        rows = ModelVersion.objects.visible_to(self.caller).filter(pk=pk)
        related = rows.select_related("model__registry__project", "artifact_version")
        return get_or_not_found(related, f"no model version {pk}")


def _annotate_models(rows: QuerySet[RegisteredModel]) -> QuerySet[RegisteredModel]:
    related = rows.select_related("registry__project", "artifact")
    return related.annotate(
        newest_version=Max("versions__number"), open_findings=count_open_findings()
    )
