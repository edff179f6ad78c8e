"""API for model cards."""

from collections.abc import Mapping
from typing import Any

from django.http import HttpResponse
from django.utils import timezone
from django_filters import rest_framework as filters
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictDateTimeField,
    StrictIntegerField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Get, Patch, Post, Put
from catalog.errors import InvalidInput, NotFound
from catalog.models import ArtifactVersion, RiskTier, User
from catalog.models import TokenScope as Scope
from releases.actions.import_card import import_model_card
from releases.actions.review_card import MAX_TEXT_LENGTH, review_model_card
from releases.actions.save_card import save_model_card, update_model_card
from releases.api.uploads import ReportParser, get_single_upload
from releases.model_review.cards.card_state import get_missing_revision_fields
from releases.model_review.cards.downloads import build_cyclonedx_download, build_readme_download
from releases.model_review.cards.revisions import MAX_NOTE_LENGTH, get_current_revision
from releases.models import CardRevision, CardSource, ModelCard
from report_formats.errors import EvidenceRefused

_RELATED = ("artifact_version__artifact", "project", "owner")


class CardSummarySerializer(serializers.Serializer[Any]):
    """A model card in a list."""

    project = serializers.CharField(source="project.slug")
    artifact_version = serializers.IntegerField(source="artifact_version_id")
    model = serializers.CharField(source="artifact_version.artifact.name")
    version = serializers.CharField(source="artifact_version.version")
    revision = serializers.IntegerField(help_text="The current revision number.")
    owner = serializers.CharField(source="owner.username", allow_null=True, default=None)
    risk_tier = serializers.ChoiceField(RiskTier.choices, allow_blank=True)
    is_complete = serializers.BooleanField()
    is_reviewed = serializers.BooleanField(
        help_text="Whether a user other than the author approved the current revision."
    )
    is_overdue = serializers.BooleanField()
    reviewed_at = serializers.DateTimeField(allow_null=True)
    next_review_at = serializers.DateTimeField()


@extend_schema_serializer(component_name="CardLeftOut")
class CardSkippedValueSerializer(serializers.Serializer[Any]):
    """A part of a document that was not imported."""

    path = serializers.CharField()
    why = serializers.CharField()


class CardImportReportSerializer(serializers.Serializer[Any]):
    """The result of an import, as field titles. ``kept`` lists existing values that were not overwritten."""

    taken = serializers.ListField(child=serializers.CharField(), required=False)
    replaced = serializers.ListField(child=serializers.CharField(), required=False)
    kept = serializers.ListField(child=serializers.CharField(), required=False)


class CardRevisionSerializer(serializers.Serializer[Any]):
    """A saved revision of a model card. See docs/reference/models.md for the fields of ``content``."""

    number = serializers.IntegerField()
    content = serializers.DictField()
    owner = serializers.CharField(source="owner.username", allow_null=True, default=None)
    risk_tier = serializers.ChoiceField(RiskTier.choices, allow_blank=True)
    is_complete = serializers.BooleanField()
    digest = serializers.CharField()
    source = serializers.ChoiceField(CardSource.choices)  # type: ignore[assignment]  # shadows a base class attribute
    evidence = serializers.IntegerField(source="evidence_id", allow_null=True)
    imported = CardImportReportSerializer(source="taken")
    left_out = CardSkippedValueSerializer(many=True)
    note = serializers.CharField()
    saved_by = serializers.CharField(source="saved_by.username")
    saved_at = serializers.DateTimeField()


class CardSerializer(CardSummarySerializer):
    """A model card with its current revision."""

    missing = serializers.ListField(child=serializers.CharField())
    review_carried_over = serializers.BooleanField(
        source="is_review_carried_over",
        help_text="Whether the review is that of another version with the same text.",
    )
    standing = CardRevisionSerializer()


class NewRevisionSerializer(StrictSerializer):
    """The complete new content of a card. Omitted fields are cleared."""

    content = serializers.DictField()
    owner = StrictCharField(
        max_length=150, required=False, allow_blank=True, help_text="A username."
    )
    risk_tier = StrictChoiceField(RiskTier.choices, required=False, allow_blank=True)
    note = StrictCharField(max_length=MAX_NOTE_LENGTH, required=False, allow_blank=True)
    expected = StrictIntegerField(
        min_value=0,
        required=False,
        help_text=(
            "The revision number you edited, or 0 for a new card. Returns 409 if it is not the "
            "current one."
        ),
    )


class CardChangeSerializer(NewRevisionSerializer):
    """Changes to a card. Omitted fields keep their values, and empty ones are cleared."""

    content = serializers.DictField(required=False)


class CardImportSerializer(StrictSerializer):
    """A document to import: multipart with a ``file``, or JSON with a ``document``."""

    file = serializers.FileField(required=False, allow_empty_file=True)
    document = serializers.JSONField(required=False)
    replace = serializers.BooleanField(
        required=False,
        default=False,
        help_text="Overwrite fields that already have a value.",
    )

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        """Require exactly one of ``file`` and ``document``."""
        if ("file" in attrs) == ("document" in attrs):
            raise serializers.ValidationError(
                {"file": ["Send either a multipart `file` or a JSON `document`."]}
            )
        return attrs


class NewCardReviewSerializer(StrictSerializer):
    """Approve a revision or request changes."""

    revision = StrictIntegerField()
    next_review_at = StrictDateTimeField(required=False)
    reason = StrictCharField(max_length=MAX_TEXT_LENGTH, required=False, allow_blank=True)
    comment = StrictCharField(max_length=MAX_TEXT_LENGTH, required=False, allow_blank=True)
    send_back = serializers.BooleanField(
        required=False, help_text="Request changes, which `comment` must describe."
    )


class CardReviewSerializer(serializers.Serializer[Any]):
    """A review of a model card revision."""

    revision = serializers.IntegerField(source="revision.number")
    reviewed_by = serializers.CharField(source="reviewed_by.username")
    reviewed_at = serializers.DateTimeField()
    next_review_at = serializers.DateTimeField()
    reason = serializers.CharField()
    comment = serializers.CharField()
    sent_back = serializers.BooleanField()


class ModelCardFilter(filters.FilterSet):
    project = filters.CharFilter("project__slug")
    risk_tier = filters.ChoiceFilter(choices=RiskTier.choices)
    owner = filters.CharFilter("owner__username")
    complete = filters.BooleanFilter("is_complete")
    overdue = filters.BooleanFilter(
        method="filter_overdue",
        help_text=(
            "Filter by whether the review is overdue. Versions that are no longer in use are "
            "never overdue."
        ),
    )

    def filter_overdue(self, rows: Any, _name: str, value: bool) -> Any:  # noqa: FBT001 -- as django-filter calls it
        """Return the cards that are overdue, or those that are not due yet."""
        return rows.overdue() if value else rows.filter(next_review_at__gt=timezone.now())


class ModelCardsView(BaseApiView):
    """``model-cards/``."""

    queryset = ModelCard.objects.none()
    filterset_class = ModelCardFilter

    @api_operation(
        "model cards",
        "List model cards",
        name="model_cards_list",
        response=CardSummarySerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Covers the projects you can view, newest version first.

        Use ``overdue=true`` for overdue reviews.
        """
        rows = ModelCard.objects.visible_to(self.caller).select_related(*_RELATED)
        return self.list_response(rows, CardSummarySerializer)


class _CardEndpoint(BaseApiView):
    """Base class for the card endpoints under ``artifact-versions/{id}/``."""

    required_scope = Scope.ARTIFACTS

    def get_version(self, pk: int) -> ArtifactVersion:
        visible = ArtifactVersion.objects.visible_to(self.caller)
        return get_or_not_found(
            visible.filter(pk=pk).select_related("artifact__project"), f"no artifact version {pk}"
        )

    def get_card(self, pk: int) -> ModelCard:
        visible = ModelCard.objects.visible_to(self.caller).select_related(*_RELATED)
        return get_or_not_found(
            visible.filter(artifact_version=pk), f"no model card for artifact version {pk}"
        )

    def get_revision(self, pk: int) -> CardRevision:
        revision = get_current_revision(self.get_card(pk))
        if revision is None:
            raise NotFound(
                f"Artifact version {pk} has no model card, or you do not have permission to view it."
            )
        return revision

    def respond_with_card(self, pk: int, status: int = 200) -> Response:
        revision = self.get_revision(pk)
        card = revision.card
        data: dict[str, Any] = {
            name: getattr(card, name)
            for name in (
                "project", "artifact_version", "artifact_version_id", "revision", "owner", "risk_tier",
                "is_complete", "is_reviewed", "is_review_carried_over", "reviewed_at", "next_review_at",
            )
        }  # fmt: skip
        data |= {"is_overdue": card.is_overdue(), "missing": get_missing_revision_fields(revision)}
        return Response(CardSerializer({**data, "standing": revision}).data, status=status)

    def get_owner(self, fields: Mapping[str, Any]) -> User | None:
        """Return the user named in the ``owner`` field."""
        name = fields.get("owner", "")
        user = User.objects.filter(username=name).first() if name else None
        if name and user is None:
            raise InvalidInput.for_field("owner", f"User {name!r:.80} does not exist.")
        return user


class CardImportView(_CardEndpoint):
    """``artifact-versions/{id}/card/import/``."""

    parser_classes = [*BaseApiView.parser_classes, ReportParser]

    @api_operation(
        "model cards",
        "Import a model card",
        name="model_cards_import",
        body=CardImportSerializer,
        response=CardSerializer,
        status=201,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Accepts a Hugging Face README.md, Google Model Card Toolkit JSON or CycloneDX 1.5 to 1.7 JSON.

        Requires ``edit_model_card``. Creates a revision, in which ``imported`` lists the imported
        and unchanged fields and ``left_out`` lists unsupported content. The original document is
        stored as evidence.
        """
        version = self.get_version(pk)
        fields = self.validate_body(CardImportSerializer)
        stream, file_name = get_single_upload(fields)
        try:
            import_model_card(
                version, stream, file_name=file_name, replace=fields["replace"], by=self.caller
            )
        except (EvidenceRefused, InvalidInput) as error:
            if "document" in fields and "file" in error.fields:
                error.fields["document"] = error.fields.pop(
                    "file"
                )  # report the error on the field that the client sent
            raise
        return self.respond_with_card(pk, 201)


class ModelCardViewSet(BaseViewSet, _CardEndpoint):
    """The model card of an artifact version."""

    tag = "model cards"
    required_scope = Scope.ARTIFACTS
    serializer_class = CardSerializer

    @Get("Get a model card")
    def read(self, request: Request, pk: int) -> Response:
        """Includes the current revision and the required fields that are missing."""
        return self.respond_with_card(pk)

    @Put("Save a model card", body=NewRevisionSerializer)
    def save(self, request: Request, pk: int) -> Response:
        """Requires ``edit_model_card``. Creates a revision unless nothing changed."""
        version = self.get_version(pk)
        fields = self.validate_body(NewRevisionSerializer)
        owner = self.get_owner(fields)
        save_model_card(version, by=self.caller, **{**fields, "owner": owner})
        return self.respond_with_card(pk)

    @Patch("Start or update a model card", body=CardChangeSerializer)
    def update(self, request: Request, pk: int) -> Response:
        """Requires ``edit_model_card``.

        A new card starts from the model's previous card, with this version's datasets and metrics.
        """
        version = self.get_version(pk)
        fields = self.validate_body(CardChangeSerializer)
        if "owner" in fields:
            fields["owner"] = self.get_owner(fields)
        update_model_card(version, fields.pop("content", {}), by=self.caller, **fields)
        return self.respond_with_card(pk)

    @Post(
        "Review a model card",
        body=NewCardReviewSerializer,
        response=CardReviewSerializer,
        status=201,
    )
    def review(self, request: Request, pk: int) -> Response:
        """Requires ``edit_model_card``.

        Authors cannot review their own card. The risk tier sets the next date.
        """
        card = self.get_card(pk)
        review = review_model_card(
            card, **self.validate_body(NewCardReviewSerializer), by=self.caller
        )
        return Response(CardReviewSerializer(review).data, status=201)

    @Get("List the revisions of a model card", response=CardRevisionSerializer(many=True))
    def revisions(self, request: Request, pk: int) -> Response:
        """Returns the revisions as they were saved, newest first."""
        rows = self.get_card(pk).revisions.select_related("owner", "saved_by")
        return self.list_response(rows, CardRevisionSerializer)

    @Get(
        "Export a model card as CycloneDX 1.7",
        response=OpenApiTypes.OBJECT,
        media_type="application/vnd.cyclonedx+json",
    )
    def cyclonedx(self, request: Request, pk: int) -> HttpResponse:
        """Returns one machine learning model component with its digest and ``modelCard``.

        The export of a revision is byte-identical until the next review, which increments
        ``version``.
        """
        return build_cyclonedx_download(self.get_revision(pk))

    @Get(
        "Export a model card as a Hugging Face README.md",
        response=OpenApiTypes.STR,
        media_type="text/markdown",
    )
    def readme(self, request: Request, pk: int) -> HttpResponse:
        """Returns front matter with ``model-index`` and the sections of the Hugging Face template."""
        return build_readme_download(self.get_revision(pk))
