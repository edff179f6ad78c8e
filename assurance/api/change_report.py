"""API for the change report."""

from functools import partial
from typing import Any

from django.http import StreamingHttpResponse
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import extend_schema
from rest_framework import serializers
from rest_framework.exceptions import NotFound
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.api.log_access import require_log_scope
from assurance.change_report.csv_export import iter_csv
from assurance.change_report.forms import ChangeReportForm
from assurance.change_report.row import ExceptionCode
from assurance.change_report.rows import iter_rows, load_page
from assurance.change_report.scope import ReportScope
from assurance.change_report.unwatched import find_unwatched
from audit.models import Event
from catalog.api.endpoint import BaseApiView
from catalog.api.json_list import clean_form
from catalog.views.csv_download import stream_csv
from common.periods import Period
from releases.api.change_request_serializers import ExemptCommitSerializer
from releases.evaluation.change_summary import MAX_COMMITS
from releases.states import Independence, TestingStatus


class ReportPersonSerializer(serializers.Serializer[Any]):
    name = serializers.CharField()
    username = serializers.CharField(allow_null=True, help_text="Null for an unknown author.")


class ReportApproverSerializer(serializers.Serializer[Any]):
    name = serializers.CharField(source="person.name")
    username = serializers.CharField(source="person.username")
    approved_at = serializers.DateTimeField()
    on_behalf_of = ReportPersonSerializer(
        many=True, help_text="Those whose delegate the approver was."
    )


class ReportExceptionSerializer(serializers.Serializer[Any]):
    code = serializers.CharField(help_text=f"One of: {', '.join(ExceptionCode.values)}.")
    message = serializers.CharField()


class ReportRowSerializer(serializers.Serializer[Any]):
    """A deployment, or a change that has no change request."""

    change_request = serializers.IntegerField(
        allow_null=True, help_text="Null if the kind is `outside` or `unregistered`."
    )
    deployment = serializers.IntegerField(allow_null=True)
    finding = serializers.IntegerField(allow_null=True)
    project = serializers.CharField()
    environment = serializers.CharField()
    service = serializers.CharField(help_text="The names of the release's artifacts.")
    version = serializers.CharField()
    deployed_at = serializers.DateTimeField(
        help_text="When the deployment started, or when an outside change was detected."
    )
    kind = serializers.CharField(
        help_text="promotion, standard, emergency, rollback, import, unregistered or outside."
    )
    result = serializers.CharField(
        help_text="The deployment's state. For an outside change: open, accepted, superseded or resolved."
    )
    reason = serializers.CharField()
    tickets = serializers.ListField(child=serializers.CharField())
    requested_by = ReportPersonSerializer(allow_null=True)
    commit_count = serializers.IntegerField()
    commits = serializers.ListField(
        child=serializers.CharField(), help_text=f"At most {MAX_COMMITS}."
    )
    authors = ReportPersonSerializer(many=True)
    merged_by = ReportPersonSerializer(many=True, help_text="Those who only merged commits.")
    code_review = serializers.CharField(help_text="passed, failed, inconclusive or not_checked.")
    exempt_commits = ExemptCommitSerializer(many=True)
    reviewers = ReportPersonSerializer(many=True)
    pull_requests = serializers.ListField(child=serializers.CharField())
    approvers = ReportApproverSerializer(many=True)
    confirmed_by = ReportPersonSerializer(many=True)
    tests = serializers.ChoiceField(TestingStatus.choices)
    independent = serializers.ChoiceField(Independence.choices)
    independence_basis = serializers.CharField(
        help_text="provider if the Git provider showed who pushed the commits, or else commit_addresses. "
        "Empty for a rollback, a change without commits and records before 0.7.0."
    )
    exceptions = ReportExceptionSerializer(many=True)
    notes = serializers.ListField(child=serializers.CharField())
    corrections = serializers.ListField(
        child=serializers.CharField(),
        help_text="The dated later discoveries that this row includes.",
    )
    reconstructed = serializers.BooleanField(
        source="is_reconstructed",
        help_text="Whether version 0.5.0 or earlier started the deployment.",
    )


class UnwatchedEnvironmentSerializer(serializers.Serializer[Any]):
    """An environment in which a change made outside Gatehouse could have gone unnoticed."""

    project = serializers.CharField()
    environment = serializers.CharField()
    since = serializers.DateTimeField(help_text="The start of the first gap.")
    until = serializers.DateTimeField(help_text="The end of the last gap.")
    seconds = serializers.IntegerField(help_text="The total length of the gaps.")
    message = serializers.CharField()


class ReportPeriodSerializer(serializers.Serializer[Any]):
    """The period that the report covers. Null is an open end."""

    since = serializers.DateTimeField(allow_null=True, help_text="Inclusive.")
    until = serializers.DateTimeField(allow_null=True, help_text="Exclusive.")


class ChangeReportSerializer(serializers.Serializer[Any]):
    next = serializers.URLField(allow_null=True)
    previous = serializers.URLField(allow_null=True)
    results = ReportRowSerializer(many=True)
    unwatched = UnwatchedEnvironmentSerializer(many=True)
    period = ReportPeriodSerializer()


class ChangeReportView(BaseApiView):
    """``audit/change-report/``."""

    queryset = Event.objects.none()
    filter_form_class = ChangeReportForm

    @extend_schema(
        tags=["audit"],
        summary="List deployments and outside changes for an auditor",
        operation_id="audit_change_report",
        responses={200: ChangeReportSerializer},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request) -> Response:
        """Newest first. Requires ``view_audit`` in a project or ``view_whole_audit``."""
        scope = _parse_scope(request)
        paginator: Any = self.paginator
        page = paginator.page(paginator.paginate_fetched(partial(load_page, scope), request))
        period = Period(scope.since, scope.until)
        body = page | {"unwatched": find_unwatched(scope), "period": period}
        return Response(ChangeReportSerializer(body).data, headers=period.headers)


class ChangeReportCsvView(BaseApiView):
    """``audit/change-report/csv/``."""

    queryset = Event.objects.none()
    filter_form_class = ChangeReportForm
    pagination_class = None

    def perform_content_negotiation(self, request: Request, force: bool = False) -> Any:  # noqa: FBT001, FBT002 -- DRF's signature
        """Accept ``text/csv``. Errors are still JSON."""
        return super().perform_content_negotiation(request, force=True)

    @extend_schema(
        tags=["audit"],
        summary="Export the change report as CSV",
        operation_id="audit_change_report_csv",
        responses={(200, "text/csv"): OpenApiTypes.STR},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request) -> StreamingHttpResponse:
        """Rows of the kind `not_watched` follow the changes."""
        scope = _parse_scope(request)
        self.headers.update(Period(scope.since, scope.until).headers)
        return stream_csv("change-report", iter_csv(iter_rows(scope), find_unwatched(scope)))


def _parse_scope(request: Request) -> ReportScope:
    form = ChangeReportForm(require_log_scope(request.user), request.query_params)
    if form.has_error("project", "not_found"):
        raise NotFound(str(form.errors["project"][0]))
    clean_form(form)
    return form.get_scope()
