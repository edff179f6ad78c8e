"""Request and response bodies for release trains."""

from typing import Any

from rest_framework import serializers

from catalog.api.strict import (
    BoundedListField,
    StrictCharField,
    StrictDateTimeField,
    StrictIntegerField,
    StrictSerializer,
)
from deployments.trains.models import (
    MAX_BAKE_SECONDS,
    MAX_MEMBERS,
    MAX_NAME_LENGTH,
    MAX_REASON_LENGTH,
    MAX_STAGES,
)
from deployments.trains.overview import STAGE_STYLES
from deployments.trains.states import TrainState
from releases.api.risks import build_shown_risks_field
from releases.states import ChangeRequestState


class TrainReleaseSerializer(StrictSerializer):
    """A release to deploy. Its change request is submitted with the train, unless one is open."""

    project = StrictCharField(max_length=63)
    environment = StrictCharField(max_length=63)
    release = StrictCharField(max_length=128, help_text="The release version.")


class NewTrainStageSerializer(StrictSerializer):
    """Change requests that deploy in parallel."""

    change_requests = BoundedListField(
        child=StrictIntegerField(),
        max_length=MAX_MEMBERS,
        required=False,
        help_text="The numbers of promotions that have not started.",
    )
    releases = BoundedListField(
        child=TrainReleaseSerializer(), max_length=MAX_MEMBERS, required=False
    )
    bake_seconds = StrictIntegerField(
        min_value=0,
        max_value=MAX_BAKE_SECONDS,
        default=0,
        help_text="How long the deployed stage must stay healthy before it passes.",
    )


class TrainNameSerializer(StrictSerializer):
    """The name of a train or template."""

    name = StrictCharField(max_length=MAX_NAME_LENGTH)


class TrainSettingsSerializer(TrainNameSerializer):
    """A new train. Its name is visible in every project that has a member."""

    starts_at = StrictDateTimeField(required=False, allow_null=True)
    reason = StrictCharField(
        max_length=MAX_REASON_LENGTH,
        required=False,
        allow_blank=True,
        help_text="For the change requests submitted with the train. Defaults to its name.",
    )
    ticket = StrictCharField(max_length=200, required=False, allow_blank=True)


class NewTrainSerializer(TrainSettingsSerializer):
    """A new train. Its name is visible in every project that has a member."""

    stages = BoundedListField(child=NewTrainStageSerializer(), max_length=MAX_STAGES)


class TrainFromTemplateSerializer(TrainSettingsSerializer):
    """A new train with the stages of a template."""

    releases = serializers.DictField(
        child=StrictCharField(max_length=128),
        required=False,
        help_text="Release versions by project slug. Other projects get the suggested release.",
    )


class TrainReasonSerializer(StrictSerializer):
    """An optional reason for the audit log."""

    reason = StrictCharField(max_length=MAX_REASON_LENGTH, required=False, allow_blank=True)


class TrainCancelSerializer(TrainReasonSerializer):
    """An optional reason, and which change requests to withdraw."""

    keep_existing = serializers.BooleanField(
        required=False,
        help_text="Keep the change requests that were open before the train, with their approvals. "
        "Each waits until a user who can deploy starts it. By default, all are withdrawn.",
    )


class TrainRollbackSerializer(StrictSerializer):
    """The reason, which is copied to each rollback request."""

    reason = StrictCharField(max_length=MAX_REASON_LENGTH)


class TrainScheduleSerializer(StrictSerializer):
    """The earliest start of the waiting members. Null removes it."""

    starts_at = StrictDateTimeField(allow_null=True)


class TrainMemberNumberSerializer(StrictSerializer):
    """One member of the train."""

    change_request = StrictIntegerField()


class TrainApprovalSerializer(TrainMemberNumberSerializer):
    """A member and the approval statement that you reviewed."""

    statement_digest = StrictCharField(max_length=71)
    risks = build_shown_risks_field()


class TrainApprovalsSerializer(StrictSerializer):
    """The members to approve. The comment is added to each approval."""

    approvals = BoundedListField(
        child=TrainApprovalSerializer(), min_length=1, max_length=MAX_MEMBERS
    )
    comment = StrictCharField(max_length=4000, required=False, allow_blank=True)


class TrainApprovalResultSerializer(serializers.Serializer[Any]):
    """The result for one member. `code` and `detail` are those that a single approval would return."""

    change_request = serializers.IntegerField()
    approved = serializers.BooleanField(help_text="Whether your approval was recorded.")
    state = serializers.CharField(allow_null=True, help_text="The request's state afterward.")
    code = serializers.CharField(source="error.code", allow_null=True)
    detail = serializers.CharField(source="error.message", allow_null=True)


class TrainApprovalResultsSerializer(serializers.Serializer[Any]):
    """One result for each listed member."""

    results = TrainApprovalResultSerializer(many=True)


class TrainMemberSerializer(serializers.Serializer[Any]):
    """A change request in a train."""

    change_request = serializers.IntegerField(source="change_request_id")
    project = serializers.CharField(source="change_request.project.slug")
    environment = serializers.CharField(source="change_request.environment.name")
    release = serializers.CharField(source="change_request.release.version")
    state = serializers.ChoiceField(ChangeRequestState.choices, source="change_request.state")
    statement_digest = serializers.CharField(
        source="change_request.statement.digest", allow_null=True
    )
    problem = serializers.CharField(help_text="Why it stopped the train or delays its stage.")
    skipped = serializers.BooleanField(source="is_skipped")
    rollback = serializers.IntegerField(
        source="rollback_id", allow_null=True, help_text="The number of its rollback request."
    )
    started = serializers.BooleanField(
        source="is_started", help_text="Whether a user started it after the train was canceled."
    )
    rollback_skipped = serializers.BooleanField(source="is_rollback_skipped")


class TrainStageSerializer(serializers.Serializer[Any]):
    """A stage, with the members that you can view."""

    position = serializers.IntegerField(source="stage.position")
    state = serializers.CharField(help_text=f"One of: {', '.join(STAGE_STYLES)}.")
    change_requests = serializers.SerializerMethodField()
    members = TrainMemberSerializer(many=True)
    hidden_members = serializers.IntegerField(
        source="hidden_count", help_text="The number of members in projects that you cannot view."
    )
    bake_seconds = serializers.IntegerField(source="stage.bake_seconds")
    bake_ends_at = serializers.DateTimeField(allow_null=True)
    passed_at = serializers.DateTimeField(source="stage.passed_at", allow_null=True)

    def get_change_requests(self, stage: Any) -> list[int]:
        """The numbers of the members."""
        return [member.change_request_id for member in stage.members]


class ReleaseTrainSerializer(serializers.Serializer[Any]):
    """A release train."""

    id = serializers.IntegerField(source="pk")
    name = serializers.CharField(source="train.name")
    state = serializers.CharField(
        source="train.state", help_text=f"One of: {', '.join(TrainState.values)}."
    )
    blocked = serializers.BooleanField(
        source="is_blocked",
        help_text="Whether the train is running, but its current stage cannot pass until someone acts.",
    )
    state_since = serializers.DateTimeField(source="train.state_since")
    starts_at = serializers.DateTimeField(source="train.starts_at", allow_null=True)
    current_stage = serializers.IntegerField(source="current_stage.stage.position", allow_null=True)
    stages = TrainStageSerializer(many=True)
    created_by = serializers.CharField(source="train.created_by.username")
    created_at = serializers.DateTimeField(source="train.created_at")


class TrainTemplateEnvironmentSerializer(serializers.Serializer[Any]):
    """An environment in a template."""

    project = serializers.CharField(source="project.slug")
    environment = serializers.CharField(source="name")


class TrainTemplateStageSerializer(serializers.Serializer[Any]):
    """A stage of a template."""

    environments = TrainTemplateEnvironmentSerializer(many=True)
    bake_seconds = serializers.IntegerField()


class TrainTemplateSerializer(serializers.Serializer[Any]):
    """The environments, stages and bake times of a train."""

    id = serializers.IntegerField()
    name = serializers.CharField()
    stages = TrainTemplateStageSerializer(many=True)
    created_at = serializers.DateTimeField()
