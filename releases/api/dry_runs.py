"""API that evaluates a change request as a dry run, without creating it."""

from typing import Any

from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.api.strict import MAX_ID, StrictCharField, StrictSerializer
from catalog.errors import InvalidInput
from catalog.models import TokenScope as Scope
from catalog.models import User
from releases.api.change_request_serializers import (
    GateSerializer,
    MayBeginSerializer,
    ReleaseReferenceField,
    RuleSerializer,
)
from releases.api.change_requests import get_release_by_reference
from releases.api.reasons import ReasonSerializer, serialize_reasons
from releases.evaluation.approval_progress import serialize_rule_progress
from releases.models import ChangeKind
from releases.simulation.dry_run import simulate_change_request


class CheckSerializer(StrictSerializer):
    """The target environment and either a release or the artifact versions of a future release."""

    release = ReleaseReferenceField(required=False)
    artifact_versions = serializers.ListField(
        child=serializers.IntegerField(min_value=1, max_value=MAX_ID),
        required=False,
        min_length=1,
        max_length=200,
    )
    environment = StrictCharField(max_length=63)
    kind = serializers.ChoiceField(ChangeKind.choices, required=False)


@extend_schema_serializer(component_name="Checked")
class DryRunOutcomeSerializer(serializers.Serializer[Any]):
    """The result of a dry run."""

    would_pass = serializers.BooleanField(
        help_text="Whether the request would pass its gates and be sent for approval."
    )
    blocking = serializers.ListField(
        child=serializers.CharField(), help_text="The reasons why the request would be blocked."
    )
    reasons = ReasonSerializer(many=True)
    gates = GateSerializer(many=True)
    rules = RuleSerializer(many=True, help_text="The approvals that would be required.")
    may_begin = MayBeginSerializer(help_text="When the deployment could start after approval.")


class DryRunView(BaseApiView):
    """``projects/{slug}/check/``."""

    required_scope = Scope.READ

    @api_operation(
        "change requests",
        "Dry-run a change request",
        name="change_requests_check",
        body=CheckSerializer,
        response=DryRunOutcomeSerializer,
        scope=Scope.READ,
    )
    def post(self, request: Request, slug: str) -> Response:
        """Returns the result as if you submitted the request now. Nothing is created."""
        project = self.get_project(slug)
        params = self.validate_body(CheckSerializer)
        environment = project.environments.filter(
            name__now_or_formerly=params["environment"]
        ).first()
        if environment is None:
            raise InvalidInput.for_field(
                "environment", f"Project {slug} has no environment {params['environment']!r:.80}."
            )
        environment.project = project
        if ("release" in params) == ("artifact_versions" in params):
            raise InvalidInput.for_field("release", "Send either `release` or `artifact_versions`.")
        content = (
            get_release_by_reference(project, params["release"])
            if "release" in params
            else params["artifact_versions"]
        )
        kind = params.get("kind", ChangeKind.PROMOTION)
        evaluation = simulate_change_request(content, environment, kind=kind, by=self.caller)
        results = evaluation.gate_results
        users = User.objects.filter(pk__in={pk for gate in results for pk in gate.manual_uploaders})
        uploaders = {
            user.pk: {"username": user.username, "name": user.display_name} for user in users
        }
        data = {
            "would_pass": not evaluation.blocking,
            "blocking": evaluation.blocking,
            "reasons": serialize_reasons(
                evaluation.blockers, [*evaluation.get_reasons(), *evaluation.find_risks()]
            ),
            "gates": [
                {
                    "name": result.name,
                    "outcome": result.outcome,
                    "applicable": result.applicable,
                    "detail": result.detail,
                    "satisfied_by": result.satisfied_by,
                    "artifact_version": result.item.artifact_version_id if result.item else None,
                    "evidence": result.evidence_id,
                    "reports": result.reports,
                    "waiver": result.waiver_id,
                    "manual_uploaders": [uploaders[pk] for pk in result.manual_uploaders],
                }
                for result in results
            ],
            "rules": serialize_rule_progress(evaluation),
            "may_begin": {
                "now": evaluation.start.now,
                "reasons": evaluation.start.reasons,
                "next_opening": evaluation.start.next_opening,
            },
        }
        return Response(DryRunOutcomeSerializer(data).data)
