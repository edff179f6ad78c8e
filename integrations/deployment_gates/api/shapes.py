"""Gates in JSON."""

from typing import Any

from django.conf import settings
from rest_framework import serializers

from catalog.api.strict import LARGEST_ID, Choice, StrictSerializer, Text
from deployments.api.deployments import AttestationSerializer
from integrations.deployment_gates.models import GateConnection, GateState
from integrations.deployment_gates.registry import known_systems


class ConnectedGateSerializer(serializers.Serializer[Any]):
    """A connected CI system; never its secrets."""

    id = serializers.IntegerField()
    system = serializers.CharField()
    project = serializers.CharField(source="project.slug")
    url = serializers.CharField()
    account = serializers.CharField()
    environment = serializers.CharField(source="environment.name", default=None, allow_null=True)
    address = serializers.SerializerMethodField(help_text="Where the system calls, if it does.")
    trouble = serializers.CharField(help_text="Why the last call came to nothing.")
    created_at = serializers.DateTimeField()

    def get_address(self, gate: GateConnection) -> str:
        """Return it, whole."""
        return f"{settings.PUBLIC_URL.rstrip('/')}/api/v1/gate-calls/{gate.key}/"


class NewGateSerializer(StrictSerializer):
    """A CI system to connect."""

    system = Choice([(name, each.title) for name, each in known_systems().items()])
    url = Text(
        max_length=300,
        required=False,
        help_text="Of its API, such as https://api.github.com or https://gitlab.example.com.",
    )
    account = Text(
        max_length=200,
        required=False,
        help_text="The GitHub App's number; the path of the GitLab project.",
    )
    environment = Text(
        max_length=100,
        required=False,
        help_text="To which the runs of its workspaces deploy: Terraform names none.",
    )
    secret = Text(
        max_length=100,
        required=False,
        help_text="File in GATE_SECRETS_DIR with the secret that signs its calls.",
    )
    credentials = Text(
        max_length=100,
        required=False,
        help_text="File in NOTIFICATION_SECRETS_DIR with the App's private key, or a bot's token.",
    )


class GateRequestSerializer(serializers.Serializer[Any]):
    """A question, and what was answered."""

    id = serializers.IntegerField()
    gate = serializers.IntegerField(source="connection_id")
    environment = serializers.CharField(source="named")
    commit = serializers.CharField()
    change_request = serializers.IntegerField(source="change_request_id", allow_null=True)
    state = serializers.ChoiceField(GateState.choices)
    said = serializers.CharField(help_text="What the system was told last.")
    link = serializers.CharField()
    asked_at = serializers.DateTimeField()
    answered_at = serializers.DateTimeField(allow_null=True)


class GateQuestionSerializer(StrictSerializer):
    """A run that wants to deploy."""

    run = Text(max_length=120, help_text="What your system calls this run.")
    job = Text(max_length=60, required=False)
    commit = Text(max_length=64, required=False)
    repository = Text(
        max_length=500,
        required=False,
        help_text="URL of the commit's repository. A commit is only compared with the named change "
        "request if the release was built from that repository, or if this is omitted.",
    )
    change_request = Text(max_length=24, required=False, help_text="If the pipeline knows it.")
    callback = Text(
        max_length=300,
        required=False,
        help_text="Path below the gate's address that is called with the answer.",
    )
    system = Choice(
        [(name, each.title) for name, each in known_systems().items() if each.jobs_ask],
        required=False,
        help_text="Whose `job` waits, if Gatehouse is to let it go on there.",
    )


class GatePollSerializer(StrictSerializer):
    """The query of the URL in `Location`."""

    request = serializers.IntegerField(min_value=1, max_value=LARGEST_ID)


class RunResultSerializer(AttestationSerializer):
    """How a run's deployment ended. A failure needs a comment."""

    run = Text(max_length=200, help_text="As sent to `gate/`, or the CI system's id of the run.")


class ClearanceSerializer(serializers.Serializer[Any]):
    """Whether a change request may be deployed at this moment."""

    may_deploy = serializers.BooleanField(source="granted")
    reasons = serializers.ListField(child=serializers.CharField(), help_text="Why not.")
    blocked_by = serializers.IntegerField(
        allow_null=True, help_text="The change request that goes first."
    )


class GateAnswerSerializer(serializers.Serializer[Any]):
    """The answer; `200` also for no."""

    decision = serializers.ChoiceField(["approved", "rejected", "pending"])
    summary = serializers.CharField()
    change_request = serializers.IntegerField(allow_null=True)
