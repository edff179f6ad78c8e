"""The API views with which a pipeline job claims a deployment."""

import re
from typing import Any, Final

from django.conf import settings
from rest_framework import serializers
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from catalog.api.strict import StrictCharField, StrictIntegerField, StrictSerializer
from catalog.errors import NotPermitted
from catalog.models import DIGEST, ApiToken, ArtifactKind
from catalog.models import TokenScope as Scope
from deployments.actions.start_report_only import start_report_only
from deployments.delivery.references import build_job_references
from deployments.models import Deployment
from integrations.ci_gates.actions.claim_for_job import claim_for_job
from releases.api.change_request_serializers import NO_DOWNGRADE_HELP, WouldBlockSerializer
from releases.models import ChangeKind

HEARTBEATS_PER_TIMEOUT: Final = 20


class JobInputsSerializer(StrictSerializer):
    """The command that the job is about to run, and the files that it has compared with the release."""

    command = StrictCharField(
        required=False,
        help_text="A hexadecimal hash of the command. It is never returned.",
    )
    verified = serializers.ListField(
        child=StrictCharField(max_length=71),
        required=False,
        help_text="The digests of the local files that are in the release.",
    )
    differing = serializers.DictField(
        child=StrictCharField(max_length=71),
        required=False,
        help_text="By artifact name, the digest of a local file that differs from the release.",
    )

    def validate_command(self, value: str) -> str:
        """Reject the command's text, which can contain secrets."""
        if not re.fullmatch(r"[0-9a-f]{8,64}", value):
            raise serializers.ValidationError("Send a hash of 8 to 64 hexadecimal digits.")
        return value

    def validate_differing(self, value: dict[str, str]) -> dict[str, str]:
        """Accept only digests, because they are written to the audit log."""
        for digest in value.values():
            DIGEST(digest)
        return value


class JobTokenSerializer(StrictSerializer):
    """The fields that every claim has."""

    token = StrictCharField(
        min_length=32,
        max_length=200,
        help_text="A random secret chosen by the job. It authenticates the job's reports.",
    )
    inputs = JobInputsSerializer(required=False)


class JobClaimSerializer(JobTokenSerializer):
    """A job's claim on the deployment that its run was cleared for."""

    run = StrictCharField(max_length=120, help_text="The value sent to `gate/`.")
    change_request = StrictIntegerField(min_value=1, max_value=2**63 - 1)


class ApprovedArtifactSerializer(serializers.Serializer[Any]):
    """An artifact version to deploy."""

    artifact = serializers.CharField(source="artifact.name")
    kind = serializers.ChoiceField(ArtifactKind.choices, source="artifact.kind")
    version = serializers.CharField()
    digest = serializers.CharField()
    uri = serializers.CharField()
    reference = serializers.CharField(
        source="load_reference",
        required=False,
        help_text="For a model or prompt, what to load, such as models:/churn/7.",
    )


class ClaimedDeploymentSerializer(serializers.Serializer[Any]):
    """What the job deploys, and how often it reports."""

    deployment = serializers.IntegerField()
    release = serializers.CharField()
    items = ApprovedArtifactSerializer(many=True)
    heartbeat_seconds = serializers.FloatField(help_text="The interval between heartbeats.")


class JobClaimView(BaseApiView):
    """``projects/{slug}/environments/{name}/gate/claim/``."""

    required_scope = Scope.CHANGES
    serves_deployment_jobs = True

    @api_operation(
        "gates",
        "Pick up a deployment for one job",
        name="gates_claim",
        body=JobClaimSerializer,
        response=ClaimedDeploymentSerializer,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """Call after `gate/` has approved the run, then report to `deployments/{id}/job-status/`."""
        environment = self.get_environment(slug, name)
        deployment = claim_for_job(
            environment, **self.validate_body(JobClaimSerializer), by=self.caller
        )
        return Response(ClaimedDeploymentSerializer(_describe_claim(deployment)).data)


class ReportOnlyJobSerializer(JobTokenSerializer):
    """What a job is about to deploy to a report-only environment."""

    release = StrictCharField(max_length=200, required=False, allow_blank=True)
    change_request = StrictIntegerField(
        min_value=1, max_value=2**63 - 1, required=False, help_text="Names the release instead."
    )
    no_downgrade = serializers.BooleanField(
        required=False,
        help_text=f"{NO_DOWNGRADE_HELP} Also return 409 `being_carried_out` during another "
        "deployment, and `request_ended` if `change_request` has ended.",
    )


class ReportOnlyClaimSerializer(ClaimedDeploymentSerializer):
    """A report-only deployment, and what enforcement would have stopped it for."""

    change_request = serializers.IntegerField(source="request.number")
    kind = serializers.ChoiceField(ChangeKind.choices, source="request.kind")
    would_block = WouldBlockSerializer(many=True, source="request.would_block")


class ReportOnlyStartSerializer(serializers.Serializer[Any]):
    """The job may deploy. Without a release of that version, there is no deployment to report on."""

    claim = ReportOnlyClaimSerializer(allow_null=True)


class ReportOnlyStartView(BaseApiView):
    """``projects/{slug}/environments/{name}/gate/report-only/``."""

    required_scope = Scope.CHANGES
    serves_deployment_jobs = True

    @api_operation(
        "gates",
        "Start a report-only deployment",
        name="gates_report_only",
        body=ReportOnlyJobSerializer,
        response=ReportOnlyStartSerializer,
        scope=Scope.CHANGES,
    )
    def post(self, request: Request, slug: str, name: str) -> Response:
        """Replaces `gate/` and `gate/claim/`, and never waits. An enforced environment returns 409."""
        environment = self.get_environment(slug, name)
        fields = self.validate_body(ReportOnlyJobSerializer)
        if isinstance(request.auth, ApiToken) and Scope.CHANGES not in request.auth.scopes:
            if "change_request" not in fields:
                raise NotPermitted(
                    "This token can deploy only an open change request. Name one with --request."
                )
            fields["no_downgrade"] = True  # which opens no request
        deployment = start_report_only(environment, **fields, by=self.caller)
        claim = _describe_claim(deployment) if deployment else None
        return Response(ReportOnlyStartSerializer({"claim": claim}).data)


def _describe_claim(deployment: Deployment) -> dict[str, Any]:
    release = deployment.change_request.release
    items = list(release.artifact_versions.select_related("artifact").order_by("artifact__name"))
    references = build_job_references(items, deployment.environment_id)
    for item in items:
        if item.pk in references:
            vars(item)["load_reference"] = references[item.pk]
    return {
        "deployment": deployment.pk,
        "request": deployment.change_request,
        "release": release.version,
        "items": items,
        "heartbeat_seconds": settings.PIPELINE_HEARTBEAT_TIMEOUT_SECONDS / HEARTBEATS_PER_TIMEOUT,
    }
