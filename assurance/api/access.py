"""API for project access and access reviews."""

from typing import Any

from django.http import HttpResponse
from drf_spectacular.types import OpenApiTypes
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.access.actions.decide import (
    MAX_NOTE_LENGTH,
    AccessDecisionInput,
    record_access_decisions,
)
from assurance.access.actions.open_review import open_access_review
from assurance.access.actions.sign import sign_access_review
from assurance.access.export import build_access_csv, build_signed_review_csv
from assurance.access.models import AccessReview, AccessReviewState, AccessVerdict
from assurance.access.permissions import can_view_access
from assurance.access.project_access import (
    get_project_access,
    get_review_notes,
    get_review_progress,
)
from assurance.access.review_due import get_review_statuses
from catalog.access.audit_log_readers import get_audit_scope
from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictDateTimeField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.errors import InvalidInput, NotFound, NotPermitted
from catalog.models import Project, User

_MAX_DECISIONS = 10_000


class AccessRightSerializer(serializers.Serializer[Any]):
    """An access grant of one account."""

    key = serializers.CharField()
    account = serializers.CharField(source="account.username")
    kind = serializers.CharField(source="account.kind")
    way = serializers.ChoiceField(["direct", "team", "portal", "superuser"])
    role = serializers.CharField()
    team = serializers.CharField(source="team.slug", default=None, allow_null=True)
    environments = serializers.ListField(child=serializers.CharField())
    verbs = serializers.ListField(
        child=serializers.CharField(),
        source="effective_verbs",
        help_text="The permissions that the account actually has through this grant.",
    )
    counts_for = serializers.ListField(child=serializers.CharField())
    given_at = serializers.DateTimeField(allow_null=True)
    given_by = serializers.CharField()
    until = serializers.DateTimeField(allow_null=True)
    last_used = serializers.DateTimeField(allow_null=True)


class AccessCombinationSerializer(serializers.Serializer[Any]):
    """A combination of grants that weakens separation of duties."""

    name = serializers.CharField()
    account = serializers.CharField(source="account.username")
    environment = serializers.CharField(
        help_text="Empty if the conflict applies to all environments."
    )
    sentence = serializers.CharField()
    rights = serializers.ListField(child=serializers.CharField(), source="keys")


class AccessSerializer(serializers.Serializer[Any]):
    """The current access to a project."""

    project = serializers.CharField(source="access.project.slug")
    standing = serializers.ChoiceField(
        ["first", "current", "open", "due", "overdue"],
        help_text=(
            "`first` means that the project has never been reviewed and its first review is not "
            "due soon."
        ),
    )
    due_at = serializers.DateTimeField()
    rights = AccessRightSerializer(many=True, source="access.rights")
    combinations = AccessCombinationSerializer(many=True, source="access.combinations")


class AccessReviewSerializer(serializers.Serializer[Any]):
    """An access review summary."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    owner = serializers.CharField(source="owner.username")
    state = serializers.ChoiceField(AccessReviewState.choices)
    opened_at = serializers.DateTimeField()
    due_at = serializers.DateTimeField()
    signed_at = serializers.DateTimeField(allow_null=True)
    comment = serializers.CharField()


class AccessNoteSerializer(serializers.Serializer[Any]):
    """A note on a decision. Its commitment is base64url(SHA-256(salt, `note`, 0x00, note))."""

    right = serializers.CharField()
    note = serializers.CharField()
    salt = serializers.CharField(help_text="Hex-encoded.")


class ReviewWithDocumentSerializer(AccessReviewSerializer):
    """An access review with its signed document, or its current document if the review is open."""

    digest = serializers.CharField(
        source="shown_digest", help_text="The digest of `document`. Submit it to sign the review."
    )
    document = serializers.DictField(source="shown_document")
    notes = AccessNoteSerializer(
        many=True, help_text="The notes that `document` commits to, except erased ones."
    )
    refused = serializers.ListField(
        child=serializers.CharField(),
        help_text="Errors for revocations that failed in this request.",
    )


class NewReviewSerializer(StrictSerializer):
    """A new access review."""

    owner = StrictCharField(max_length=150, help_text="Username of the user who signs the review.")
    due_at = StrictDateTimeField(required=False, allow_null=True)


class AccessDecisionSerializer(StrictSerializer):
    """The decision for one grant."""

    right = StrictCharField(max_length=120, help_text="The grant's key.")
    verdict = StrictChoiceField(AccessVerdict.values)
    note = StrictCharField(required=False, allow_blank=True, max_length=MAX_NOTE_LENGTH)


class AccessDecisionsSerializer(StrictSerializer):
    """Decisions for one or more grants."""

    decisions = serializers.ListField(
        child=AccessDecisionSerializer(), allow_empty=False, max_length=_MAX_DECISIONS
    )


class AccessSignatureSerializer(StrictSerializer):
    """The owner's sign-off of the reviewed document."""

    digest = StrictCharField(max_length=71)
    comment = StrictCharField(required=False, allow_blank=True, max_length=4000)


class AccessView(BaseApiView):
    """``projects/{slug}/access/``."""

    @api_operation("access", "Get project access", name="access_read", response=AccessSerializer)
    def get(self, request: Request, slug: str) -> Response:
        """Requires ``view_audit`` or ``manage_members`` in the project."""
        project = _get_project(slug, self.caller)
        [review_status] = get_review_statuses([project])
        result = {
            "access": get_project_access(project),
            "standing": str(review_status.standing),
            "due_at": review_status.due_at,
        }
        return Response(AccessSerializer(result).data)


class AccessReviewViewSet(BaseViewSet):
    """The access reviews of a project."""

    tag = "access"
    operation_prefix = "access_reviews"
    serializer_class = ReviewWithDocumentSerializer

    @Get("List a project's access reviews", response=AccessReviewSerializer(many=True))
    def list(self, request: Request, slug: str) -> Response:
        """Newest first. Requires ``view_audit`` or ``manage_members`` in the project."""
        project = _get_project(slug, self.caller)
        rows = AccessReview.objects.filter(project=project).select_related("project", "owner")
        return self.list_response(rows.defer("document"), AccessReviewSerializer)

    @Post(
        "Start an access review",
        body=NewReviewSerializer,
        response=AccessReviewSerializer,
        status=201,
    )
    def open(self, request: Request, slug: str) -> Response:
        """The caller and the owner need ``manage_members``. A project can have one open review."""
        project = self.get_project(slug)
        payload = self.validate_body(NewReviewSerializer)
        owner = User.objects.filter(username=payload["owner"]).first()
        if owner is None:
            raise InvalidInput.for_field("owner", f"User {payload['owner']!r:.80} does not exist.")
        review = open_access_review(
            project, owner=owner, due_at=payload.get("due_at"), by=self.caller
        )
        return Response(AccessReviewSerializer(review).data, status=201)

    @Get("Get an access review")
    def read(self, request: Request, pk: int) -> Response:
        """Includes the signed document, or the current document if the review is open."""
        return _build_review_response(_get_review(pk, self.caller))

    @Post("Keep or revoke access grants", body=AccessDecisionsSerializer)
    def decide(self, request: Request, pk: int) -> Response:
        """Requires ``manage_members``. You cannot review your own access. Revocation is immediate."""
        review = _get_review(pk, self.caller)
        payload = self.validate_body(AccessDecisionsSerializer)["decisions"]
        decisions = {
            decision["right"]: AccessDecisionInput(decision["verdict"], decision.get("note", ""))
            for decision in payload
        }
        refused = record_access_decisions(review, decisions, by=self.caller)
        return _build_review_response(review, refused)

    @Post("Sign an access review", body=AccessSignatureSerializer)
    def sign(self, request: Request, pk: int) -> Response:
        """Only the owner can sign, after all grants are decided and all revocations applied.

        Returns 409 if access has changed in the meantime.
        """
        review = _get_review(pk, self.caller)
        signed = sign_access_review(
            review, **self.validate_body(AccessSignatureSerializer), by=self.caller
        )
        return _build_review_response(signed)

    @Get("Export an access review as CSV", response=OpenApiTypes.STR, media_type="text/csv")
    def csv(self, request: Request, pk: int) -> HttpResponse:
        """One row per grant. A signed review is exported as it was signed."""
        review = _get_review(pk, self.caller)
        if review.state == AccessReviewState.SIGNED:
            data = build_signed_review_csv(review)
        else:
            result = get_review_progress(review)
            data = build_access_csv(result.access, result)
        headers = {"Content-Disposition": f'attachment; filename="access-review-{pk}.csv"'}
        return HttpResponse(data, content_type="text/csv; charset=utf-8", headers=headers)


def _get_project(slug: str, caller: User) -> Project:
    """Return the project. Users who can read the whole audit log need no role in it."""
    project = Project.objects.filter(slug=slug).first()
    if project is None or not _is_visible(project, caller):
        raise NotFound(f"Project {slug} does not exist, or you do not have access to it.")
    return _require_access_viewer(project, caller)


def _is_visible(project: Project, caller: User) -> bool:
    visible = Project.objects.visible_to(caller).filter(pk=project.pk)
    return get_audit_scope(caller).is_global or visible.exists()


def _require_access_viewer(project: Project, caller: User) -> Project:
    if not can_view_access(caller, project):
        raise NotPermitted(
            f"To view access in {project.slug}, you need a role that can read its audit log or "
            "manage its members."
        )
    return project


def _get_review(pk: int, caller: User) -> AccessReview:
    rows = AccessReview.objects.select_related("project", "owner", "opened_by")
    review = rows.filter(pk=pk).first() if pk < 2**63 else None
    if review is None or not _is_visible(review.project, caller):
        raise NotFound(f"Access review {pk} does not exist, or you do not have access to it.")
    _require_access_viewer(review.project, caller)
    return review


def _build_review_response(review: AccessReview, refused: Any = ()) -> Response:
    is_signed = review.state == AccessReviewState.SIGNED
    progress = None if is_signed else get_review_progress(review)
    names = ("id", "project", "owner", "state", "opened_at", "due_at", "signed_at", "comment")
    body = {
        **{name: getattr(review, name) for name in names},
        "shown_digest": progress.digest if progress else review.digest,
        "shown_document": progress.document if progress else review.document,
        "notes": get_review_notes(review),
        "refused": list(refused),
    }
    return Response(ReviewWithDocumentSerializer(body).data)
