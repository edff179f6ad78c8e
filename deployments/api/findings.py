"""What is wrong about what runs, and about models: one list, and the ways out."""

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
    """Something that is otherwise than it should be."""

    id = serializers.IntegerField()
    project = serializers.CharField(source="project.slug")
    environment = serializers.CharField(source="environment.name", allow_null=True, default=None)
    model = serializers.CharField(
        source="model.name",
        allow_null=True,
        default=None,
        help_text="In its registry; null for what runs.",
    )
    kind = serializers.CharField()
    title = serializers.SerializerMethodField()
    place = serializers.CharField(help_text="The workload and container; empty for a model.")
    severity = serializers.ChoiceField(Severity.choices)
    sentence = serializers.CharField()
    owner = serializers.CharField(
        source="owner.username",
        allow_null=True,
        default=None,
        help_text="Who asked for what should be there, or accepted what is.",
    )
    state = serializers.ChoiceField(FindingState.choices)
    found_at = serializers.DateTimeField()
    settled_at = serializers.DateTimeField(allow_null=True)
    accepted_until = serializers.DateTimeField(allow_null=True)
    comment = serializers.CharField()

    def get_title(self, finding: Finding) -> str:
        """Return the kind in words."""
        return title_of(finding)


class ReasonSerializer(StrictSerializer):
    """Why."""

    reason = Text(max_length=LONGEST_REASON)


class AcceptanceSerializer(ReasonSerializer):
    """Why it may be so, and until when; without a time until something else runs there."""

    until = Moment(required=False, allow_null=True)


class FoundFilter(filters.FilterSet):
    """Which findings."""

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
        "List what is wrong about what runs, and about models",
        name="findings_list",
        answer=FoundSerializer(many=True),
    )
    def get(self, request: Request) -> Response:
        """Newest first. They open and close by themselves."""
        rows = Finding.objects.visible_to(self.caller).select_related(*_ALONG)
        return self.listed(rows, FoundSerializer)


class FindingEndpoint(Endpoint):
    """What the calls about one finding share."""

    required_scope = Scope.CHANGES

    def finding(self, pk: int) -> Finding:
        """Return the finding that the address names.

        Raises:
            NotFound: there is none, or the caller may not see its project.
        """
        visible = Finding.objects.visible_to(self.caller).select_related(
            *_ALONG, "environment__project"
        )
        return one(visible.filter(pk=pk), f"no finding {pk}")

    def asked(self, number: int) -> HttpResponse:
        """Answer with the change request that was opened."""
        return self.written(document_of(number, caller=self.caller), 201)


class AcceptView(FindingEndpoint):
    """``findings/{id}/accept/``."""

    @call(
        "findings",
        "Accept what was found",
        name="findings_accept",
        body=AcceptanceSerializer,
        answer=FoundSerializer,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, pk: int) -> Response:
        """Needs ``deploy_to_environment``. It is open again when the time is over or something else runs."""
        finding = self.finding(pk)
        fields = self.body(AcceptanceSerializer)
        return Response(FoundSerializer(accept_finding(finding, **fields, by=self.caller)).data)


class RestoreView(FindingEndpoint):
    """``findings/{id}/restore/``."""

    @call(
        "findings",
        "Ask for the approved to be put back",
        name="findings_restore",
        body=ReasonSerializer,
        answer=ChangeRequestSerializer,
        status=201,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, pk: int) -> HttpResponse:
        """Needs ``submit_change``. Opens a change request of the kind ``rollback``, as policy decides."""
        finding = self.finding(pk)
        fields = self.body(ReasonSerializer)
        return self.asked(restore(finding, **fields, by=self.caller).number)


class AdoptView(FindingEndpoint):
    """``findings/{id}/adopt/``."""

    @call(
        "findings",
        "Ask for what runs to be approved",
        name="findings_adopt",
        body=ReasonSerializer,
        answer=ChangeRequestSerializer,
        status=201,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, pk: int) -> HttpResponse:
        """Needs ``submit_change``, and what registering and sealing need where nobody did either yet."""
        finding = self.finding(pk)
        fields = self.body(ReasonSerializer)
        return self.asked(adopt(finding, **fields, by=self.caller).number)
