"""API views for admission enforcement."""

from typing import Any

from django.http import HttpResponse
from drf_spectacular.types import OpenApiTypes
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.strict import (
    StrictCharField,
    StrictChoiceField,
    StrictIntegerField,
    StrictSerializer,
)
from catalog.api.viewsets import BaseViewSet, Get, Post, Put
from catalog.models import Environment
from catalog.models import TokenScope as Scope
from deployments.admission.actions.review_break_glass import (
    MAX_NAME_LENGTH,
    MAX_NOTES_LENGTH,
    review_break_glass,
)
from deployments.admission.actions.set_enforcement import set_enforcement
from deployments.admission.downloads import build_download
from deployments.admission.history import list_break_glasses
from deployments.admission.models import BreakGlass
from deployments.admission.states import Mode
from deployments.admission.status import EnforcementState, get_enforcement, get_status
from releases.models.review import ReviewOutcome


class EnforcementModeSerializer(StrictSerializer):
    """What the cluster does with an unapproved image."""

    mode = StrictChoiceField(Mode.choices)


class BreakGlassReviewSerializer(StrictSerializer):
    """The review of a break-glass."""

    break_glass = StrictIntegerField(min_value=1, max_value=2**63 - 1, help_text="Its ID.")
    bypassed_by = StrictCharField(
        max_length=MAX_NAME_LENGTH,
        help_text="The username, full name or email address of who bypassed enforcement, or their "
        "name in the cluster. They and their delegates cannot review it.",
    )
    outcome = StrictChoiceField(ReviewOutcome.choices)
    notes = StrictCharField(max_length=MAX_NOTES_LENGTH)


class BreakGlassSerializer(serializers.Serializer[BreakGlass]):
    """A period in which enforcement was bypassed in the cluster."""

    id = serializers.IntegerField()
    finding = serializers.IntegerField(source="finding_id")
    incident = serializers.CharField()
    detected_at = serializers.DateTimeField()
    ended_at = serializers.DateTimeField(allow_null=True)
    review_due_at = serializers.DateTimeField(allow_null=True)
    reviewed_at = serializers.DateTimeField(allow_null=True)
    reviewed_by = serializers.CharField(source="reviewed_by.username", allow_null=True)
    outcome = serializers.CharField()
    notes = serializers.CharField()


class UncoveredImageSerializer(serializers.Serializer[Any]):
    """An image in use that is not approved."""

    workload = serializers.CharField()
    image = serializers.CharField()


class EnforcementSerializer(serializers.Serializer[Any]):
    """The selected mode, and what the cluster was seen to do."""

    mode = serializers.ChoiceField(Mode.choices)
    status = serializers.ChoiceField(EnforcementState.choices)
    enforced = serializers.BooleanField(help_text="Whether a recent probe was rejected.")
    message = serializers.CharField()
    probed_at = serializers.DateTimeField(allow_null=True)
    uncovered = UncoveredImageSerializer(many=True)
    break_glass = BreakGlassSerializer(many=True)


def _respond(environment: Environment) -> Response:
    row = get_enforcement(environment)
    status = get_status(row)
    data = {
        "mode": row.mode,
        "status": status.state.value,
        "enforced": status.state == EnforcementState.ENFORCED,
        "message": f"{status.message} {status.warning}".strip(),
        "probed_at": row.probed_at,
        "uncovered": row.uncovered if row.effective_mode != Mode.OFF else [],
        "break_glass": list_break_glasses(environment),
    }
    return Response(EnforcementSerializer(data).data)


class EnforcementViewSet(BaseViewSet):
    """The admission enforcement of an environment."""

    tag = "environments"
    operation_prefix = "environments_enforcement"
    serializer_class = EnforcementSerializer

    @Get("Get the admission enforcement status", name="environments_enforcement")
    def read(self, request: Request, slug: str, name: str) -> Response:
        """`mode` is the setting, and `status` is the result of the last probe."""
        return _respond(self.get_environment(slug, name))

    @Put("Set the admission enforcement mode", body=EnforcementModeSerializer)
    def set(self, request: Request, slug: str, name: str) -> Response:
        """A worker applies the mode. Requires `manage_project`.

        Lowering the mode of a protected environment needs a second user's approval.
        """
        environment = self.get_environment(slug, name)
        fields = self.validate_body(EnforcementModeSerializer)
        set_enforcement(environment, **fields, by=self.caller)
        return _respond(environment)

    @Get(
        "Download the admission manifests", response=OpenApiTypes.STR, media_type="application/yaml"
    )
    def manifests(self, request: Request, slug: str, name: str) -> HttpResponse:
        """The CRD, policies, bindings and Role that a cluster administrator installs."""
        return build_download(self.get_environment(slug, name))

    @Post(
        "Review a break-glass",
        name="environments_break_glass_review",
        body=BreakGlassReviewSerializer,
        response=BreakGlassSerializer,
        scope=Scope.APPROVE,
    )
    def review_break_glass(self, request: Request, slug: str, name: str) -> Response:
        """Resolves its finding. Requires `approve_change`."""
        environment = self.get_environment(slug, name)
        fields = self.validate_body(BreakGlassReviewSerializer)
        reviewed = review_break_glass(environment, **fields, by=self.caller)
        return Response(BreakGlassSerializer(reviewed).data)
