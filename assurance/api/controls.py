"""API for the status and exceptions of compliance controls."""

from typing import Any

from drf_spectacular.utils import extend_schema
from rest_framework import serializers
from rest_framework.exceptions import NotFound, ValidationError
from rest_framework.request import Request
from rest_framework.response import Response

from assurance.api.log_access import require_log_scope
from assurance.controls.catalog import ComplianceFramework, find_control, get_frameworks
from assurance.controls.errors import InvalidControlScope
from assurance.controls.evaluation import (
    MAX_EXCEPTIONS_SHOWN,
    ControlResult,
    ControlStatus,
    evaluate_controls,
)
from assurance.controls.scope import ControlScope, build_control_scope
from audit.models import Event
from catalog.access.audit_log_readers import AuditScope
from catalog.api.endpoint import BaseApiView
from catalog.api.strict import StrictDateTimeField
from catalog.models.project import Tier
from common.periods import Period


class QuestionSerializer(serializers.Serializer[Any]):
    """The scope of the evaluation."""

    project = serializers.CharField(
        required=False, max_length=63, help_text="Defaults to all projects that you can audit."
    )
    environment = serializers.CharField(
        required=False, max_length=63, help_text="An environment name in the project."
    )
    tier = serializers.ChoiceField(Tier.choices, required=False, help_text="An environment tier.")
    since = StrictDateTimeField(required=False, help_text="Inclusive.")
    until = StrictDateTimeField(required=False, help_text="Exclusive.")


class ExceptionSerializer(serializers.Serializer[Any]):
    """A record that fails the check."""

    about = serializers.CharField(help_text="The type of the record.")
    id = serializers.CharField()
    label = serializers.CharField()  # type: ignore[assignment]  # a field's name that the base class uses otherwise
    at = serializers.CharField(help_text="Empty if the record has no timestamp.")
    why = serializers.CharField()


class CheckResultSerializer(serializers.Serializer[Any]):
    """The result of one check."""

    name = serializers.CharField(source="check.name")
    title = serializers.CharField(source="check.title")
    counted = serializers.CharField(
        source="check.cases", help_text="The kind of record that is counted."
    )
    standing = serializers.ChoiceField(["met", "exceptions", "nothing"])
    cases = serializers.IntegerField()
    exceptions = serializers.IntegerField()
    shown = ExceptionSerializer(many=True, help_text="The newest exceptions.")
    not_shown_count = serializers.IntegerField(
        help_text="How many records neither pass nor fail, because evidence is missing."
    )
    not_shown = ExceptionSerializer(many=True, help_text="The newest of those records.")
    withheld = serializers.BooleanField(
        help_text="True if the exceptions are hidden because you cannot read the whole audit log."
    )
    informational = serializers.BooleanField(
        source="check.informational",
        help_text="The check only lists records and does not affect the control's status.",
    )
    listed_count = serializers.IntegerField(
        help_text="How many records an informational check lists."
    )
    listed = ExceptionSerializer(many=True, help_text="The newest of those records.")


class ControlSerializer(serializers.Serializer[Any]):
    """A control's status. `met` means that no exceptions were found, not that it is effective."""

    name = serializers.CharField(source="control.name")
    id = serializers.CharField(source="control.id")
    title = serializers.CharField(source="control.title")
    asks = serializers.CharField(source="control.asks")
    left_to = serializers.CharField(
        source="control.left_to",
        help_text="The parts of the control that need evidence from outside Gatehouse.",
    )
    standing = serializers.ChoiceField([str(status) for status in ControlStatus])
    cases = serializers.IntegerField()
    exceptions = serializers.IntegerField()
    not_shown_count = serializers.IntegerField()
    missing = serializers.ListField(
        child=serializers.CharField(),
        help_text="What is missing to show the control. The status `nothing` means Not shown.",
    )
    checks = CheckResultSerializer(many=True, source="results")


class FrameworkSerializer(serializers.Serializer[Any]):
    """A compliance framework and its controls."""

    framework = serializers.CharField()
    title = serializers.CharField()
    edition = serializers.CharField()
    note = serializers.CharField()
    controls = ControlSerializer(many=True)


class ControlsView(BaseApiView):
    """``audit/controls/``."""

    queryset = Event.objects.none()
    pagination_class = None

    @extend_schema(
        tags=["audit"],
        summary="List control statuses for all frameworks",
        operation_id="audit_controls_list",
        parameters=[QuestionSerializer],
        responses={200: FrameworkSerializer(many=True)},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request) -> Response:
        """Covers the projects that you can audit. Requires ``view_audit`` or ``view_whole_audit``."""
        reach = require_log_scope(request.user)
        all_frameworks = get_frameworks()
        controls = [control for framework in all_frameworks for control in framework.controls]
        scope = _parse_scope(request, reach)
        control_results = iter(evaluate_controls(controls, scope, whole=reach.is_global))
        body = [
            _serialize_framework(framework, [next(control_results) for _ in framework.controls])
            for framework in all_frameworks
        ]
        return Response(
            FrameworkSerializer(body, many=True).data,
            headers=Period(scope.since, scope.until).headers,
        )


class ControlView(BaseApiView):
    """``audit/controls/{framework}/{id}/``."""

    queryset = Event.objects.none()

    @extend_schema(
        tags=["audit"],
        summary="Get a control's status",
        operation_id="audit_controls_read",
        parameters=[QuestionSerializer],
        responses={200: ControlSerializer},
        extensions={"x-scope": "read"},
    )
    def get(self, request: Request, framework: str, name: str) -> Response:
        """Includes up to 200 exceptions per check. An evidence pack for the control has all of them."""
        reach = require_log_scope(request.user)
        control = find_control(f"{framework}/{name}")
        if control is None:
            raise NotFound(f"Control {framework:.40}/{name:.40} does not exist.")
        params = _parse_scope(request, reach)
        [result] = evaluate_controls(
            [control], params, whole=reach.is_global, shown=MAX_EXCEPTIONS_SHOWN
        )
        return Response(
            ControlSerializer(result).data, headers=Period(params.since, params.until).headers
        )


def _parse_scope(request: Request, reach: AuditScope) -> ControlScope:
    params = QuestionSerializer(data=request.query_params)
    params.is_valid(raise_exception=True)
    try:
        return build_control_scope(reach, **params.validated_data)
    except InvalidControlScope as error:
        raise ValidationError({error.field: [error.sentence]}) from error


def _serialize_framework(
    framework: ComplianceFramework, control_results: list[ControlResult]
) -> dict[str, Any]:
    return {
        "framework": framework.key,
        "title": framework.title,
        "edition": framework.edition,
        "note": framework.note,
        "controls": control_results,
    }
