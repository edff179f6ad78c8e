"""Serializers for CI gates."""

from typing import Any

from django.conf import settings
from drf_spectacular.utils import extend_schema_serializer
from rest_framework import serializers

from catalog.api.strict import MAX_ID, StrictCharField, StrictChoiceField, StrictSerializer
from deployments.api.deployments import AttestationSerializer
from integrations.ci_gates.models import GateConnection, GateState
from integrations.ci_gates.registry import get_ci_systems
from releases.api.change_request_serializers import NO_DOWNGRADE_HELP


class GateTestCheckSerializer(serializers.Serializer[Any]):
    """One finding of a test."""

    result = serializers.CharField(help_text="`passed`, `warning` or `failed`.")
    message = serializers.CharField()


class GateTestSerializer(serializers.Serializer[Any]):
    """The findings of a test."""

    result = serializers.CharField(
        allow_null=True,
        help_text="The worst result of the checks, `pending` while the test runs, or null if untested.",
    )
    checks = GateTestCheckSerializer(many=True)


class ConnectedGateSerializer(serializers.Serializer[Any]):
    """A connected CI system. Secrets are never included."""

    id = serializers.IntegerField()
    system = serializers.CharField()
    project = serializers.CharField(source="project.slug")
    url = serializers.CharField()
    account = serializers.CharField()
    environment = serializers.CharField(source="environment.name", default=None, allow_null=True)
    address = serializers.SerializerMethodField(
        help_text="The webhook URL, for systems that call Gatehouse."
    )
    trouble = serializers.CharField(help_text="The error from the last failed call, if any.")
    created_at = serializers.DateTimeField()

    def get_address(self, gate: GateConnection) -> str:
        """Return the absolute webhook URL; empty for the shared GitHub App, which has its own."""
        if gate.system == "github" and not gate.secret:
            return ""
        return f"{settings.PUBLIC_URL.rstrip('/')}/api/v1/gate-calls/{gate.key}/"


class NewGateSerializer(StrictSerializer):
    """A CI system to connect."""

    system = StrictChoiceField(
        [(name, ci_system.title) for name, ci_system in get_ci_systems().items()]
    )
    url = StrictCharField(
        max_length=300,
        required=False,
        help_text="The API URL, such as https://api.github.com or https://gitlab.example.com.",
    )
    account = StrictCharField(
        max_length=200,
        required=False,
        help_text="The GitHub App ID, or the GitLab project path.",
    )
    environment = StrictCharField(
        max_length=100,
        required=False,
        help_text="Terraform only: the environment that its workspaces deploy to.",
    )
    secret = StrictCharField(
        max_length=100,
        required=False,
        help_text="The project secret, or file in GATE_SECRETS_DIR, with the webhook secret.",
    )
    credentials = StrictCharField(
        max_length=100,
        required=False,
        help_text=(
            "The project secret, or file in NOTIFICATION_SECRETS_DIR, with the App's private key or "
            "an API token."
        ),
    )


class GateRequestSerializer(serializers.Serializer[Any]):
    """A CI job's request to deploy, and the decision."""

    id = serializers.IntegerField()
    gate = serializers.IntegerField(source="connection_id")
    environment = serializers.CharField(source="named")
    commit = serializers.CharField()
    change_request = serializers.IntegerField(source="change_request_id", allow_null=True)
    state = serializers.ChoiceField(GateState.choices)
    said = serializers.CharField(help_text="The last message sent to the CI system.")
    link = serializers.CharField()
    asked_at = serializers.DateTimeField()
    answered_at = serializers.DateTimeField(allow_null=True)


@extend_schema_serializer(component_name="GateQuestion")
class GateCheckSerializer(StrictSerializer):
    """A pipeline run's request to deploy."""

    run = StrictCharField(max_length=120, help_text="Your CI system's ID for this run.")
    job = StrictCharField(max_length=60, required=False)
    commit = StrictCharField(max_length=64, required=False)
    repository = StrictCharField(
        max_length=500,
        required=False,
        help_text="URL of the commit's repository. A commit is only compared with the named change "
        "request if the release was built from that repository, or if this is omitted.",
    )
    change_request = StrictCharField(
        max_length=24, required=False, help_text="The change request, if the pipeline knows it."
    )
    no_downgrade = serializers.BooleanField(required=False, help_text=NO_DOWNGRADE_HELP)
    callback = StrictCharField(
        max_length=300,
        required=False,
        help_text="A path under the connection's URL that receives the decision.",
    )
    system = StrictChoiceField(
        [
            (name, ci_system.title)
            for name, ci_system in get_ci_systems().items()
            if ci_system.jobs_call_api
        ],
        required=False,
        help_text="The CI system in which Gatehouse should resume `job`.",
    )


class GatePollSerializer(StrictSerializer):
    """The query parameters of the URL in the `Location` header."""

    request = serializers.IntegerField(min_value=1, max_value=MAX_ID)


class RunResultSerializer(AttestationSerializer):
    """The result of a run's deployment. A failure requires a comment."""

    run = StrictCharField(
        max_length=200, help_text="The value sent to `gate/`, or the CI system's ID for the run."
    )


class ClearanceSerializer(serializers.Serializer[Any]):
    """Whether a change request may be deployed now."""

    may_deploy = serializers.BooleanField(source="granted")
    report_only = serializers.BooleanField(help_text="If true, `may_deploy` implies no approval.")
    reasons = serializers.ListField(
        child=serializers.CharField(), help_text="Why the change cannot be deployed."
    )
    blocked_by = serializers.IntegerField(
        allow_null=True, help_text="The change request that must deploy first."
    )


@extend_schema_serializer(component_name="GateAnswer")
class GateDecisionSerializer(serializers.Serializer[Any]):
    """The gate's decision. Rejections also return `200`."""

    decision = serializers.ChoiceField(["approved", "rejected", "pending"])
    summary = serializers.CharField()
    change_request = serializers.IntegerField(allow_null=True)
