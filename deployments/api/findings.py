"""API views to list findings and to accept, revert or adopt them."""

from typing import Any

from django.http import HttpResponse
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView, get_or_not_found
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictDateTimeField, StrictSerializer
from catalog.api.viewsets import BaseViewSet, Get, Post
from catalog.models import TokenScope as Scope
from deployments.actions.accept_finding import MAX_REASON_LENGTH, accept_finding
from deployments.findings.configuration.display import get_diff
from deployments.findings.display import get_finding_title
from deployments.findings.remediation import adopt_live_state, revert_drift
from models_registry.models import Finding, FindingState, Severity
from releases.api.change_request_queries import fetch_change_request_json
from releases.api.change_request_serializers import ChangeRequestSerializer


class FoundSerializer(serializers.Serializer[Any]):
    """A finding: a tracked problem with an environment or a model."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    environment = serializers.CharField(source="environment.name", allow_null=True, default=None)
    model = serializers.CharField(
        source="model.name",
        allow_null=True,
        default=None,
        help_text="The model's name in its registry. Null for environment findings.",
    )
    kind = serializers.CharField()
    title = serializers.SerializerMethodField()
    place = serializers.CharField(help_text="The workload and container. Empty for a model.")
    severity = serializers.ChoiceField(Severity.choices)
    sentence = serializers.CharField()
    owner = serializers.CharField(
        source="owner.username",
        allow_null=True,
        default=None,
        help_text="The user who requested the approved version, or who accepted the risk.",
    )
    state = serializers.ChoiceField(FindingState.choices)
    found_at = serializers.DateTimeField()
    settled_at = serializers.DateTimeField(allow_null=True)
    accepted_until = serializers.DateTimeField(allow_null=True)
    comment = serializers.CharField()

    def get_title(self, finding: Finding) -> str:
        """Return the title of the finding's kind."""
        return get_finding_title(finding)


class ChangedFieldSerializer(serializers.Serializer[Any]):
    """A field that differs from the baseline."""

    path = serializers.CharField(source="name")
    change = serializers.CharField(help_text="`added`, `removed` or `changed`.")
    old = serializers.CharField(allow_null=True)
    new = serializers.CharField(allow_null=True)
    manager = serializers.CharField(help_text="The field manager. Empty if it is not recorded.")
    at = serializers.CharField(help_text="The time of that manager's last write to the object.")


class FindingDiffSerializer(serializers.Serializer[Any]):
    """The changed fields of a finding."""

    changes = ChangedFieldSerializer(many=True, source="rows")
    omitted = serializers.IntegerField(help_text="The number of further changed fields.")
    shows_values = serializers.BooleanField()


class ReasonSerializer(StrictSerializer):
    """The reason for the request."""

    reason = StrictCharField(max_length=MAX_REASON_LENGTH)


class AcceptanceSerializer(ReasonSerializer):
    """A risk acceptance. Without `until`, it lasts until the live state changes."""

    until = StrictDateTimeField(
        required=False, allow_null=True, help_text="The default for a vulnerability is in 90 days."
    )


class FindingFilter(filters.FilterSet):
    state = filters.ChoiceFilter(choices=FindingState.choices)
    project = filters.CharFilter("project__slug")
    environment = filters.CharFilter("environment__name", "now_or_formerly")
    kind = filters.CharFilter("kind")
    severity = filters.MultipleChoiceFilter(choices=Severity.choices)


_RELATED_FIELDS = ("project", "environment", "model", "owner")


class FindingsView(BaseApiView):
    """``findings/``."""

    queryset = Finding.objects.none()
    filterset_class = FindingFilter

    @api_operation(
        "findings",
        "List findings",
        name="findings_list",
        response=FoundSerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Returns the newest findings first. Findings are opened and resolved automatically."""
        rows = Finding.objects.visible_to(self.caller).select_related(*_RELATED_FIELDS)
        return self.list_response(rows, FoundSerializer)


class FindingViewSet(BaseViewSet):
    """One finding, and the ways to resolve it."""

    tag = "findings"
    required_scope = Scope.CHANGES

    @Get("Get the diff of a finding", response=FindingDiffSerializer)
    def diff(self, request: Request, pk: int) -> Response:
        """Values are hidden without `deploy_to_environment`, and if they look like credentials.

        Only findings about configuration drift and debug containers have changes.
        """
        return Response(FindingDiffSerializer(get_diff(self.finding(pk), self.caller)).data)

    @Post("Accept the risk of a finding", body=AcceptanceSerializer, response=FoundSerializer)
    def accept(self, request: Request, pk: int) -> Response:
        """The finding reopens when `until` passes or the live state changes.

        Requires `deploy_to_environment`, or `waive_gate` for a vulnerability. If production is protected,
        a vulnerability needs a person who was not involved in deploying it, or two under cross review.
        """
        finding = self.finding(pk)
        fields = self.validate_body(AcceptanceSerializer)
        return Response(FoundSerializer(accept_finding(finding, **fields, by=self.caller)).data)

    @Post("Revert drift", body=ReasonSerializer, response=ChangeRequestSerializer, status=201)
    def restore(self, request: Request, pk: int) -> HttpResponse:
        """Submits a `rollback` change request, which is subject to the policy. Requires `submit_change`."""
        finding = self.finding(pk)
        fields = self.validate_body(ReasonSerializer)
        return self.change_request_response(revert_drift(finding, **fields, by=self.caller).number)

    @Post(
        "Adopt the live state", body=ReasonSerializer, response=ChangeRequestSerializer, status=201
    )
    def adopt(self, request: Request, pk: int) -> HttpResponse:
        """Submits a change request for the running image. Requires `submit_change`.

        If the version or release does not exist yet, also requires the permission to create it.
        """
        finding = self.finding(pk)
        fields = self.validate_body(ReasonSerializer)
        return self.change_request_response(
            adopt_live_state(finding, **fields, by=self.caller).number
        )

    def finding(self, pk: int) -> Finding:
        """Return the finding with this ID.

        Raises:
            NotFound: the finding does not exist, or the caller cannot view its project.
        """
        visible = Finding.objects.visible_to(self.caller).select_related(
            *_RELATED_FIELDS, "environment__project"
        )
        return get_or_not_found(visible.filter(pk=pk), f"no finding {pk}")

    def change_request_response(self, number: int) -> HttpResponse:
        """Return a 201 response with the new change request."""
        return self.raw_json_response(fetch_change_request_json(number, caller=self.caller), 201)
