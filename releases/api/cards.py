"""API for model cards."""

from collections.abc import Mapping
from typing import Any

from django.http import HttpResponse
from django.utils import timezone
from django_filters import rest_framework as filters
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import extend_schema, extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.api.strict import Choice, Moment, StrictSerializer, Text, Whole
from catalog.errors import InvalidInput, NotFound
from catalog.models import ArtifactVersion, RiskTier, User
from catalog.models import TokenScope as Scope
from releases.actions.import_card import import_card
from releases.actions.review_card import LONGEST_TEXT, review_card
from releases.actions.save_card import save_card
from releases.api.uploads import ReportParser, stream_of
from releases.cards.card_state import missing_in
from releases.cards.files import cyclonedx_file, readme_file
from releases.cards.saving import LONGEST_NOTE, standing
from releases.errors import EvidenceRefused
from releases.models import CardRevision, CardSource, ModelCard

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
    """A saved revision of a model card. See docs/models.md for the fields of ``content``."""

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
    standing = CardRevisionSerializer()


class NewRevisionSerializer(StrictSerializer):
    """The complete new content of a card. Omitted fields are cleared."""

    content = serializers.DictField()
    owner = Text(max_length=150, required=False, allow_blank=True, help_text="A username.")
    risk_tier = Choice(RiskTier.choices, required=False, allow_blank=True)
    note = Text(max_length=LONGEST_NOTE, required=False, allow_blank=True)
    expected = Whole(
        min_value=0,
        required=False,
        help_text=(
            "The revision number you edited, or 0 for a new card. Returns 409 if it is not the "
            "current one."
        ),
    )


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

    revision = Whole()
    next_review_at = Moment(required=False)
    reason = Text(max_length=LONGEST_TEXT, required=False, allow_blank=True)
    comment = Text(max_length=LONGEST_TEXT, required=False, allow_blank=True)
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


class CardFilter(filters.FilterSet):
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


class CardsView(Endpoint):
    """``model-cards/``."""

    queryset = ModelCard.objects.none()
    filterset_class = CardFilter

    @call(
        "model cards",
        "List model cards",
        name="model_cards_list",
        answer=CardSummarySerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Covers the projects you can view, newest version first.

        Use ``overdue=true`` for overdue reviews.
        """
        rows = ModelCard.objects.visible_to(self.caller).select_related(*_RELATED)
        return self.listed(rows, CardSummarySerializer)


class _OfVersion(Endpoint):
    """Base class for the card endpoints under ``artifact-versions/{id}/``."""

    required_scope = Scope.ARTIFACTS

    def version(self, pk: int) -> ArtifactVersion:
        visible = ArtifactVersion.objects.visible_to(self.caller)
        return one(
            visible.filter(pk=pk).select_related("artifact__project"), f"no artifact version {pk}"
        )

    def card(self, pk: int) -> ModelCard:
        visible = ModelCard.objects.visible_to(self.caller).select_related(*_RELATED)
        return one(visible.filter(artifact_version=pk), f"no model card for artifact version {pk}")

    def revision(self, pk: int) -> CardRevision:
        revision = standing(self.card(pk))
        if revision is None:
            raise NotFound(
                f"Artifact version {pk} has no model card, or you do not have permission to view it."
            )
        return revision

    def answer(self, pk: int, status: int = 200) -> Response:
        revision = self.revision(pk)
        card = revision.card
        data: dict[str, Any] = {
            name: getattr(card, name)
            for name in (
                "project", "artifact_version", "artifact_version_id", "revision", "owner", "risk_tier",
                "is_complete", "is_reviewed", "reviewed_at", "next_review_at",
            )
        }  # fmt: skip
        data |= {"is_overdue": card.is_overdue(), "missing": missing_in(revision)}
        return Response(CardSerializer({**data, "standing": revision}).data, status=status)

    def owner(self, fields: Mapping[str, Any]) -> User | None:
        """Return the user named in the ``owner`` field."""
        name = fields.get("owner", "")
        user = User.objects.filter(username=name).first() if name else None
        if name and user is None:
            raise InvalidInput.of("owner", f"User {name!r:.80} does not exist.")
        return user


class CardView(_OfVersion):
    """``artifact-versions/{id}/card/``."""

    @call("model cards", "Get a model card", name="model_cards_read", answer=CardSerializer)
    def get(self, request: Request, pk: int) -> Response:
        """Includes the current revision and the required fields that are missing."""
        return self.answer(pk)

    @call(
        "model cards",
        "Save a model card",
        name="model_cards_save",
        body=NewRevisionSerializer,
        answer=CardSerializer,
        scope=Scope.ARTIFACTS,
    )
    def put(self, request: Request, pk: int) -> Response:
        """Requires ``edit_model_card``. Creates a revision unless nothing changed."""
        version = self.version(pk)
        fields = self.body(NewRevisionSerializer)
        owner = self.owner(fields)
        save_card(version, by=self.caller, **{**fields, "owner": owner})
        return self.answer(pk)


class CardImportView(_OfVersion):
    """``artifact-versions/{id}/card/import/``."""

    parser_classes = [*Endpoint.parser_classes, ReportParser]

    @call(
        "model cards",
        "Import a model card",
        name="model_cards_import",
        body=CardImportSerializer,
        answer=CardSerializer,
        status=201,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Accepts a Hugging Face README.md, Google Model Card Toolkit JSON or CycloneDX 1.5 to 1.7 JSON.

        Requires ``edit_model_card``. Creates a revision, in which ``imported`` lists the imported
        and unchanged fields and ``left_out`` lists unsupported content. The original document is
        stored as evidence.
        """
        version = self.version(pk)
        fields = self.body(CardImportSerializer)
        stream, file_name = stream_of(fields)
        try:
            import_card(
                version, stream, file_name=file_name, replace=fields["replace"], by=self.caller
            )
        except (EvidenceRefused, InvalidInput) as error:
            if "document" in fields and "file" in error.fields:
                error.fields["document"] = error.fields.pop(
                    "file"
                )  # report the error on the field that the client sent
            raise
        return self.answer(pk, 201)


class CardReviewsView(_OfVersion):
    """``artifact-versions/{id}/card/reviews/``."""

    @call(
        "model cards",
        "Review a model card",
        name="model_cards_review",
        body=NewCardReviewSerializer,
        answer=CardReviewSerializer,
        status=201,
        scope=Scope.ARTIFACTS,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Requires ``edit_model_card``.

        Authors cannot review their own card. The risk tier sets the next date.
        """
        card = self.card(pk)
        review = review_card(card, **self.body(NewCardReviewSerializer), by=self.caller)
        return Response(CardReviewSerializer(review).data, status=201)


class CardRevisionsView(_OfVersion):
    """``artifact-versions/{id}/card/revisions/``."""

    queryset = CardRevision.objects.none()

    @call(
        "model cards",
        "List the revisions of a model card",
        name="model_cards_revisions",
        answer=CardRevisionSerializer(many=True),
    )
    def get(self, request: Request, pk: int) -> Response:
        """Returns the revisions as they were saved, newest first."""
        rows = self.card(pk).revisions.select_related("owner", "saved_by")
        return self.listed(rows, CardRevisionSerializer)


class CardCycloneDXView(_OfVersion):
    """``artifact-versions/{id}/card.cdx.json``."""

    @extend_schema(
        tags=["model cards"],
        summary="Export a model card as CycloneDX 1.7",
        operation_id="model_cards_cyclonedx",
        responses={(200, "application/vnd.cyclonedx+json"): OpenApiTypes.OBJECT},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, pk: int) -> HttpResponse:
        """Returns one machine learning model component with its digest and ``modelCard``.

        The export of a revision is byte-identical until the next review, which increments
        ``version``.
        """
        return cyclonedx_file(self.revision(pk))


class CardReadmeView(_OfVersion):
    """``artifact-versions/{id}/card.md``."""

    @extend_schema(
        tags=["model cards"],
        summary="Export a model card as a Hugging Face README.md",
        operation_id="model_cards_readme",
        responses={(200, "text/markdown"): OpenApiTypes.STR},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, pk: int) -> HttpResponse:
        """Returns front matter with ``model-index`` and the sections of the Hugging Face template."""
        return readme_file(self.revision(pk))
