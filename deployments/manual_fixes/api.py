"""API views for manual fixes."""

from http import HTTPStatus
from typing import Any

from django.urls import path
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictDateTimeField,
    StrictSerializer,
)
from catalog.errors import NotFound
from catalog.models import TokenScope as Scope
from catalog.permissions import Permission, require_permission
from deployments.manual_fixes.actions.record_manual_fix import record_manual_fix
from deployments.manual_fixes.actions.review_manual_fix import review_manual_fix
from deployments.manual_fixes.models import MAX_TEXT_LENGTH, ManualFix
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
    recorded_by = serializers.CharField(source="recorded_by.username")
    recorded_at = serializers.DateTimeField()
    review_due_at = serializers.DateTimeField()
    reviewed_by = serializers.CharField(source="reviewed_by.username", allow_null=True)
    reviewed_at = serializers.DateTimeField(allow_null=True)
    outcome = serializers.CharField(help_text="Empty until it is reviewed.")
    notes = serializers.CharField()


class ManualFixesView(BaseApiView):
    """``projects/{slug}/environments/{name}/manual-fixes/``."""

    queryset = ManualFix.objects.none()
    required_scope = Scope.CHANGES

    @api_operation(
        "environments",
        "List manual fixes",
        name="manual_fixes_list",
        response=ManualFixSerializer(many=True),
    )
    def get(self, request: Request, slug: str, name: str) -> Response:
        """Returns the most recently recorded first."""
        fixes = self.get_environment(slug, name).manual_fixes
        rows = fixes.select_related("artifact", "recorded_by", "reviewed_by")
        return self.list_response(rows, ManualFixSerializer)

    @api_operation(
        "environments",
        "Record a manual fix",
        name="manual_fixes_create",
        body=NewManualFixSerializer,
        response=ManualFixSerializer,
        status=HTTPStatus.CREATED,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """Changes only what is shown as running. Requires a person with `handle_incidents`."""
        environment = self.get_environment(slug, name)
        fields = self.validate_body(NewManualFixSerializer)
        fix = record_manual_fix(environment, **fields, by=self.caller)
        return Response(ManualFixSerializer(fix).data, status=HTTPStatus.CREATED)


class ReviewManualFixView(BaseApiView):
    """``projects/{slug}/environments/{name}/manual-fixes/{id}/review/``."""

    required_scope = Scope.APPROVE

    @api_operation(
        "environments",
        "Review a manual fix",
        name="manual_fixes_review",
        body=ManualFixReviewSerializer,
        response=ManualFixSerializer,
        scope=Scope.APPROVE,
    )
    def post(self, request: Request, slug: str, name: str, pk: int) -> Response:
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
    path(_PATH, ManualFixesView.as_view()),
    path(f"{_PATH}<int:pk>/review/", ReviewManualFixView.as_view()),
]
