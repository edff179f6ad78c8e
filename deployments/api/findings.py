"""API views to list findings and to accept, revert or adopt them."""

from typing import Any

from django.http import HttpResponse
from django_filters import rest_framework as filters
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.describe import call
from catalog.api.endpoint import Endpoint, one
from catalog.api.strict import Moment, StrictSerializer, Text
from catalog.models import TokenScope as Scope
from deployments.actions.accept_finding import LONGEST_REASON, accept_finding
from deployments.findings.present import title_of
from deployments.findings.ways_out import adopt, restore
from models_registry.models import Finding, FindingState, Severity
from releases.api.change_request_documents import ChangeRequestSerializer
from releases.api.polled import document_of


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
        return title_of(finding)


class ReasonSerializer(StrictSerializer):
    """The reason for the request."""

    reason = Text(max_length=LONGEST_REASON)


class AcceptanceSerializer(ReasonSerializer):
    """A risk acceptance. Without `until`, it lasts until the live state changes."""

    until = Moment(required=False, allow_null=True)


class FoundFilter(filters.FilterSet):
    state = filters.ChoiceFilter(choices=FindingState.choices)
    project = filters.CharFilter("project__slug")
    environment = filters.CharFilter("environment__name", "now_or_formerly")
    kind = filters.CharFilter("kind")
    severity = filters.MultipleChoiceFilter(choices=Severity.choices)


_ALONG = ("project", "environment", "model", "owner")


class FoundView(Endpoint):
    """``findings/``."""

    queryset = Finding.objects.none()
    filterset_class = FoundFilter

    @call(
        "findings",
        "List findings",
        name="findings_list",
        answer=FoundSerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Returns the newest findings first. Findings are opened and resolved automatically."""
        rows = Finding.objects.visible_to(self.caller).select_related(*_ALONG)
        return self.listed(rows, FoundSerializer)


class FindingEndpoint(Endpoint):
    """Base class for views that act on one finding."""

    required_scope = Scope.CHANGES

    def finding(self, pk: int) -> Finding:
        """Return the finding with this ID.

        Raises:
            NotFound: the finding does not exist, or the caller cannot view its project.
        """
        visible = Finding.objects.visible_to(self.caller).select_related(
            *_ALONG, "environment__project"
        )
        return one(visible.filter(pk=pk), f"no finding {pk}")

    def asked(self, number: int) -> HttpResponse:
        """Return a 201 response with the new change request."""
        return self.written(document_of(number, caller=self.caller), 201)


class AcceptView(FindingEndpoint):
    """``findings/{id}/accept/``."""

    @call(
        "findings",
        "Accept the risk of a finding",
        name="findings_accept",
        body=AcceptanceSerializer,
        answer=FoundSerializer,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, pk: int) -> Response:
        """The finding reopens when `until` passes or the live state changes.

        Requires `deploy_to_environment`.
        """
        finding = self.finding(pk)
        fields = self.body(AcceptanceSerializer)
        return Response(FoundSerializer(accept_finding(finding, **fields, by=self.caller)).data)


class RestoreView(FindingEndpoint):
    """``findings/{id}/restore/``."""

    @call(
        "findings",
        "Revert drift",
        name="findings_restore",
        body=ReasonSerializer,
        answer=ChangeRequestSerializer,
        status=201,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, pk: int) -> HttpResponse:
        """Submits a `rollback` change request, which is subject to the policy. Requires `submit_change`."""
        finding = self.finding(pk)
        fields = self.body(ReasonSerializer)
        return self.asked(restore(finding, **fields, by=self.caller).number)


class AdoptView(FindingEndpoint):
    """``findings/{id}/adopt/``."""

    @call(
        "findings",
        "Adopt the live state",
        name="findings_adopt",
        body=ReasonSerializer,
        answer=ChangeRequestSerializer,
        status=201,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, pk: int) -> HttpResponse:
        """Submits a change request for the running image. Requires `submit_change`.

        If the version or release does not exist yet, also requires the permission to create it.
        """
        finding = self.finding(pk)
        fields = self.body(ReasonSerializer)
        return self.asked(adopt(finding, **fields, by=self.caller).number)
