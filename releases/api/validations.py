"""API for the validations of inventory models, and for validators' findings."""

from typing import Any

from django.db.models import Prefetch, Q, QuerySet
from django.http import FileResponse
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import extend_schema
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictChoiceField, StrictDateField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Post
from catalog.models import TokenScope as Scope
from models_registry.inventory.models import InventoryModel
from models_registry.models import Finding, FindingState, Severity
from releases.actions.record_validation import record_validation
from releases.actions.validator_findings import (
    MAX_TEXT_LENGTH,
    raise_finding,
    resolve_validator_finding,
)
from releases.api.condition_serializers import (
    ConditionSerializer,
    ResolutionSerializer,
    build_conditions_field,
)
from releases.api.evidence import FileListField
from releases.api.uploads import ReportParser, get_uploaded_files
from releases.models import Condition, Validation, ValidationOutcome
from releases.models.validation import MAX_SUMMARY_LENGTH
from releases.validation.documents import download_document


class ValidationDocumentSerializer(serializers.Serializer[Any]):
    """A file of a validation."""

    id = serializers.IntegerField()
    file_name = serializers.CharField()
    sha256 = serializers.CharField()
    size = serializers.IntegerField(help_text="In bytes.")


class ValidationSerializer(serializers.Serializer[Any]):
    """A validator's conclusion about a model."""

    id = serializers.IntegerField()
    inventory_model = serializers.IntegerField(source="inventory_model_id")
    version = serializers.CharField(
        source="artifact_version.version",
        allow_null=True,
        default=None,
        help_text="The only version that it covers. Null if it covers all versions.",
    )
    outcome = serializers.CharField(help_text="`approved`, `conditional` or `rejected`.")
    summary = serializers.CharField()
    expires_on = serializers.DateField(allow_null=True)
    expired = serializers.BooleanField(source="is_expired")
    validated_by = serializers.CharField(source="validated_by.username")
    validated_at = serializers.DateTimeField()
    documents = ValidationDocumentSerializer(many=True)
    conditions = ConditionSerializer(many=True)


class NewValidationSerializer(StrictSerializer):
    """A validation: multipart with a ``file`` for each document, or JSON with a ``summary``."""

    outcome = StrictCharField(
        max_length=40, help_text=f"One of: {', '.join(ValidationOutcome.values)}."
    )
    expires_on = StrictDateField(
        required=False,
        allow_null=True,
        help_text="The last day on which it is valid, in UTC. Not needed for a rejection.",
    )
    summary = StrictCharField(max_length=MAX_SUMMARY_LENGTH, required=False, allow_blank=True)
    version = StrictCharField(
        max_length=200,
        required=False,
        allow_blank=True,
        help_text="The only version that it covers. Omit it to cover all versions.",
    )
    file = FileListField(required=False, help_text="A document. Repeat this part for each one.")
    conditions = build_conditions_field(
        "Required for the outcome `conditional`. In a multipart request, send one part with a "
        "JSON object for each condition."
    )


class NewValidatorFindingSerializer(StrictSerializer):
    """A problem that a validator found."""

    description = StrictCharField(max_length=MAX_TEXT_LENGTH)
    severity = StrictChoiceField(Severity.choices)


class ValidatorFindingSerializer(serializers.Serializer[Any]):
    """A validator's finding. It is also listed under ``findings/``."""

    id = serializers.IntegerField()
    inventory_model = serializers.IntegerField(source="inventory_model_id")
    description = serializers.CharField(source="sentence")
    severity = serializers.ChoiceField(Severity.choices)
    state = serializers.ChoiceField(FindingState.choices)
    comment = serializers.CharField()


class _ModelEndpoint(BaseApiView):
    required_scope = Scope.APPROVE

    def get_model(self, pk: int) -> InventoryModel:
        visible = InventoryModel.objects.visible_to(self.caller).select_related("project")
        return get_or_not_found(visible.with_id(pk), f"no inventory model {pk}")


class ValidationsView(_ModelEndpoint):
    """``model-inventory/{id}/validations/``."""

    queryset = Validation.objects.none()
    parser_classes = [*BaseApiView.parser_classes, ReportParser]

    @api_operation(
        "validations",
        "List a model's validations",
        name="validations_list",
        response=ValidationSerializer(many=True),
    )
    def get(self, request: Request, pk: int) -> Response:
        """Sorted newest first. The newest one that covers a version applies to it."""
        return self.list_response(_get_validations(self.get_model(pk)), ValidationSerializer)

    @api_operation(
        "validations",
        "Record a validation",
        name="validations_create",
        body=NewValidationSerializer,
        response=ValidationSerializer,
        status=201,
        scope=Scope.APPROVE,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Allowed for the assigned validator or, if there is none, for approvers in the project.

        The model's owner, its trainers and their delegates cannot validate it.
        """
        model, fields = self.get_model(pk), self.validate_body(NewValidationSerializer)
        documents = get_uploaded_files(fields) if fields.get("file") else []
        fields.pop("file", None)
        created = record_validation(model, **fields, documents=documents, by=self.caller)
        validation = _get_validations(model).get(pk=created.pk)
        return Response(ValidationSerializer(validation).data, status=201)


class ValidationDocumentView(BaseApiView):
    """``validation-documents/{id}/``."""

    @extend_schema(
        tags=["validations"],
        summary="Download a validation document",
        operation_id="validation_documents_download",
        responses={(200, "application/octet-stream"): OpenApiTypes.BINARY},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, pk: int) -> FileResponse:
        """Returns the original upload."""
        return download_document(pk, self.caller)


class ValidatorFindingViewSet(BaseViewSet, _ModelEndpoint):
    """The findings that validators raise on a model."""

    tag = "validations"
    operation_prefix = "validator_findings"
    required_scope = Scope.APPROVE
    serializer_class = ValidatorFindingSerializer

    @Post("Raise a finding on a model", body=NewValidatorFindingSerializer, status=201)
    def create(self, request: Request, pk: int) -> Response:
        """Allowed for the model's validators. The finding is assigned to the model's owner."""
        model, fields = self.get_model(pk), self.validate_body(NewValidatorFindingSerializer)
        finding = raise_finding(model, **fields, by=self.caller)
        return Response(ValidatorFindingSerializer(finding).data, status=201)

    @Post("Resolve a validator's finding", body=ResolutionSerializer)
    def resolve(self, request: Request, pk: int) -> Response:
        """Allowed for the model's validators."""
        visible = Finding.objects.visible_to(self.caller)
        finding = get_or_not_found(visible.filter(pk=pk), f"no finding {pk}")
        fields = self.validate_body(ResolutionSerializer)
        resolved = resolve_validator_finding(finding, **fields, by=self.caller)
        return Response(ValidatorFindingSerializer(resolved).data)


def _get_validations(model: InventoryModel) -> QuerySet[Validation]:
    rows = Validation.objects.filter(
        Q(inventory_model=model) | Q(inventory_model__merged_into=model)
    )
    return rows.select_related("validated_by", "artifact_version").prefetch_related(
        "documents", Prefetch("conditions", Condition.objects.for_display())
    )
