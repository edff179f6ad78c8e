"""API views for manual fixes."""

from http import HTTPStatus
from typing import Any

from django.urls import path
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictDateTimeField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.errors import NotFound
from catalog.models import TokenScope as Scope
from catalog.permissions import Permission, require_permission
from deployments.manual_fixes.actions.record_manual_fix import record_manual_fix
from deployments.manual_fixes.actions.review_manual_fix import review_manual_fix
from deployments.manual_fixes.models import MAX_TEXT_LENGTH
from releases.models.review import ReviewOutcome


class NewManualFixSerializer(StrictSerializer):
    """A change that you made outside Gatehouse."""

    reason = StrictCharField(max_length=MAX_TEXT_LENGTH, help_text="What you changed, and why.")
    artifact = StrictCharField(
        max_length=300, required=False, help_text="Required if the environment has several."
    )
    version = StrictCharField(max_length=100, required=False)
    digest = StrictCharField(max_length=71, required=False)
    incident = StrictCharField(max_length=200, required=False)
    fixed_at = StrictDateTimeField(required=False, help_text="By default, now.")


class ManualFixReviewSerializer(StrictSerializer):
    """The review of a manual fix."""

    outcome = StrictChoiceField(ReviewOutcome.choices)
    notes = StrictCharField(max_length=MAX_TEXT_LENGTH)


class ManualFixSerializer(serializers.Serializer[Any]):
    """A self-reported change that was made outside Gatehouse."""

    id = serializers.IntegerField()
    artifact = serializers.CharField(source="artifact.name")
    version = serializers.CharField()
    digest = serializers.CharField()
    description = serializers.CharField()
    reason = serializers.CharField()
    incident = serializers.CharField()
    fixed_at = serializers.DateTimeField()
    finding = serializers.IntegerField(source="finding_id")
    resolution = serializers.CharField(
        help_text="Why the fix is not shown as running. Empty while its finding is unresolved."
    )
    recorded_by = serializers.CharField(source="recorded_by.username")
    recorded_at = serializers.DateTimeField()
    review_due_at = serializers.DateTimeField()
    reviewed_by = serializers.CharField(source="reviewed_by.username", allow_null=True)
    reviewed_at = serializers.DateTimeField(allow_null=True)
    outcome = serializers.CharField(help_text="Empty until it is reviewed.")
    notes = serializers.CharField()


class ManualFixViewSet(BaseViewSet):
    """The manual fixes of an environment."""

    tag = "environments"
    operation_prefix = "manual_fixes"
    required_scope = Scope.CHANGES
    serializer_class = ManualFixSerializer

    @Get("List manual fixes")
    def list(self, request: Request, slug: str, name: str) -> Response:
        """Returns the most recently recorded first."""
        fixes = self.get_environment(slug, name).manual_fixes
        rows = fixes.select_related("artifact", "finding", "recorded_by", "reviewed_by")
        return self.list_response(rows, ManualFixSerializer)

    @Post("Record a manual fix", body=NewManualFixSerializer, status=HTTPStatus.CREATED)
    def create(self, request: Request, slug: str, name: str) -> Response:
        """Changes only what is shown as running. Requires a person with `handle_incidents`."""
        environment = self.get_environment(slug, name)
        fields = self.validate_body(NewManualFixSerializer)
        fix = record_manual_fix(environment, **fields, by=self.caller)
        return Response(ManualFixSerializer(fix).data, status=HTTPStatus.CREATED)

    @Post("Review a manual fix", body=ManualFixReviewSerializer, scope=Scope.APPROVE)
    def review(self, request: Request, slug: str, name: str, pk: int) -> Response:
        """Requires `approve_change`, and someone other than the person who recorded it."""
        environment = self.get_environment(slug, name)
        fields = self.validate_body(ManualFixReviewSerializer)
        require_permission(Permission.APPROVE_CHANGE, self.caller, environment)
        fix = environment.manual_fixes.filter(pk=pk).first()
        if fix is None:
            raise NotFound(f"{environment} has no manual fix {pk}.")
        return Response(ManualFixSerializer(review_manual_fix(fix, **fields, by=self.caller)).data)


_PATH = "projects/<slug:slug>/environments/<slug:name>/manual-fixes/"

urlpatterns = [
    path(_PATH, ManualFixViewSet.as_route("list", "create")),
    path(f"{_PATH}<int:pk>/review/", ManualFixViewSet.as_route("review")),
]
