"""What calls about change requests take and give."""

from typing import Any

from drf_spectacular.utils import extend_schema_field
from rest_framework import serializers

from catalog.api.of_model import shown_of, taken_by
from catalog.api.strict import LARGEST_ID, Choice, StrictSerializer, Text
from releases.actions.submit import NEXT_WINDOW
from releases.dry_run import DryRunResult
from releases.models import ChangeKind, ChangeRequest, CommentKind, ReviewOutcome
from releases.models.change_request import ApprovalDecision
from releases.outcomes import EvidenceOutcome, GateVerdict
from releases.states import ChangeRequestState


@extend_schema_field({"oneOf": [{"type": "integer", "minimum": 1}, {"type": "string"}]})
class ReleaseName(serializers.Field[Any, Any, Any, Any]):
    """A release by its id (a number) or its version (a text)."""

    def to_internal_value(self, data: Any) -> int | str:
        """Return the id or the version."""
        if isinstance(data, str) and 0 < len(data) <= 128 and "\x00" not in data:  # noqa: PLR2004 -- of the model
            return data
        if isinstance(data, int) and not isinstance(data, bool) and 0 < data <= LARGEST_ID:
            return data
        raise serializers.ValidationError("Give the release's id (a number) or version (a text).")

    def to_representation(self, value: Any) -> Any:
        """Return it as it is."""
        return value


class NewChangeRequestSerializer(StrictSerializer):
    """A change request to open. ``release`` is an id or a version, ``environment`` a name."""

    release = ReleaseName()
    environment = Text(max_length=63)
    when = Choice(
        [NEXT_WINDOW],
        required=False,
        help_text="Begin when the next change window opens, instead of `not_before`.",
    )

    def get_fields(self) -> dict[str, serializers.Field[Any, Any, Any, Any]]:
        """Add what the requester fills in."""
        return super().get_fields() | taken_by(ChangeRequest, ChangeRequest.ASKED)


class DecisionSerializer(StrictSerializer):
    """A yes to what ``statement_digest`` of the change request says."""

    statement_digest = Text(max_length=71)
    comment = Text(max_length=4000, required=False, allow_blank=True)


class RejectionSerializer(StrictSerializer):
    """A no, with its reason."""

    statement_digest = Text(max_length=71)
    comment = Text(max_length=4000)


class WithdrawalSerializer(StrictSerializer):
    """Why it is withdrawn; both may be left out."""

    statement_digest = Text(max_length=71, required=False)
    comment = Text(max_length=4000, required=False, allow_blank=True)


class ReviewSerializer(StrictSerializer):
    """What a look back at an emergency change found."""

    outcome = serializers.ChoiceField(ReviewOutcome.choices)
    notes = Text(max_length=4000)


class OverrideSerializer(StrictSerializer):
    """Why it cannot wait."""

    reason = Text(max_length=2000)
    reviewed = serializers.ListField(
        child=Text(max_length=4000),
        required=False,
        max_length=100,
        help_text="The `may_begin.reasons` that you reviewed. The call fails with 409 if another "
        "restriction applies by now.",
    )


class PersonReadSerializer(serializers.Serializer[Any]):
    """A person in a document."""

    username = serializers.CharField()
    name = serializers.CharField()


class ReleaseReadSerializer(serializers.Serializer[Any]):
    """The release that is to be put there."""

    id = serializers.IntegerField()
    version = serializers.CharField()
    content_digest = serializers.CharField()


class PolicyReadSerializer(serializers.Serializer[Any]):
    """The policy version that it was evaluated against."""

    name = serializers.CharField()
    version = serializers.IntegerField()
    digest = serializers.CharField()


class GateReportSerializer(serializers.Serializer[Any]):
    """One of several reports that a gate judged together."""

    id = serializers.IntegerField()
    artifact_version = serializers.IntegerField(
        allow_null=True, help_text="What it is about; null for the release as a whole."
    )
    name = serializers.CharField()
    outcome = serializers.ChoiceField([str(outcome) for outcome in EvidenceOutcome])
    summary = serializers.CharField()


class GateSerializer(serializers.Serializer[Any]):
    """One gate's outcome; only pass, warn and waived let through."""

    name = serializers.CharField()
    outcome = serializers.ChoiceField([str(word) for word in GateVerdict])
    detail = serializers.CharField()
    satisfied_by = serializers.CharField(help_text="What would satisfy it.")
    artifact_version = serializers.IntegerField(allow_null=True)
    evidence = serializers.IntegerField(
        allow_null=True, help_text="The newest report that it read."
    )
    reports = GateReportSerializer(
        many=True, help_text="All that it read, if they were several; the worst first, at most 50."
    )
    waiver = serializers.IntegerField(
        allow_null=True, help_text="The waiver by which it lets through."
    )
    manual_uploaders = PersonReadSerializer(
        many=True, help_text="People who manually uploaded its evidence. They cannot approve."
    )


class WaiverReadSerializer(serializers.Serializer[Any]):
    """A waiver that holds for this request, or was given on it."""

    id = serializers.IntegerField()
    gate = serializers.CharField()
    artifact_version = serializers.IntegerField(allow_null=True)
    reason = serializers.CharField()
    compensating_control = serializers.CharField()
    waived_by = serializers.CharField()
    waived_at = serializers.DateTimeField()
    expires_at = serializers.DateTimeField()
    ended_at = serializers.DateTimeField(allow_null=True)


class ExcludedSerializer(PersonReadSerializer):
    """Somebody who holds the role and may not sign this change."""

    why = serializers.CharField()


class EligibleSerializer(PersonReadSerializer):
    """Somebody who can still sign."""

    away_until = serializers.DateTimeField(
        required=False, help_text="Only of who is away; somebody else may be quicker."
    )


class RuleSerializer(serializers.Serializer[Any]):
    """How an approval rule stands; rules are never summed."""

    name = serializers.CharField()
    title = serializers.CharField()
    required = serializers.IntegerField()  # type: ignore[assignment]  # a field's name that the base class uses otherwise
    given = serializers.IntegerField()
    missing = serializers.IntegerField()
    eligible = EligibleSerializer(many=True)
    signed_by = PersonReadSerializer(many=True)
    excluded = ExcludedSerializer(many=True)


class ApprovalSerializer(serializers.Serializer[Any]):
    """One person's signed yes or no."""

    id = serializers.IntegerField()
    person = PersonReadSerializer()
    roles = serializers.ListField(child=serializers.CharField())
    decision = serializers.ChoiceField(ApprovalDecision.choices)
    comment = serializers.CharField()
    statement_digest = serializers.CharField()
    given_at = serializers.DateTimeField()
    voided_at = serializers.DateTimeField(allow_null=True)
    void_reason = serializers.CharField()


class DeploymentReadSerializer(serializers.Serializer[Any]):
    """The newest attempt to carry it out."""

    id = serializers.IntegerField()
    state = serializers.CharField()
    reason = serializers.CharField()
    started_at = serializers.DateTimeField()
    finished_at = serializers.DateTimeField(allow_null=True)


class RunsThereSerializer(serializers.Serializer[Any]):
    """An artifact of the release as it runs there, or ran when the request began."""

    artifact = serializers.CharField()
    version = serializers.CharField()
    digest = serializers.CharField()
    change_request = serializers.IntegerField(help_text="Which one put it there.")
    is_certain = serializers.BooleanField(
        help_text="False after a deployment whose end nobody could tell."
    )
    is_newer = serializers.BooleanField(help_text="Whether this request would undo it.")


class MayBeginSerializer(serializers.Serializer[Any]):
    """Whether a worker may begin with it now."""

    now = serializers.BooleanField()
    reasons = serializers.ListField(child=serializers.CharField(), help_text="Why not.")
    next_opening = serializers.DateTimeField(
        allow_null=True,
        help_text="When nothing but gates and signatures holds it; null if unknown.",
    )


class OverrideReadSerializer(serializers.Serializer[Any]):
    """Who let it through what the calendar held against it, and why."""

    by = PersonReadSerializer()
    at = serializers.DateTimeField()
    reason = serializers.CharField()


class DryRunSerializer(serializers.Serializer[Any]):
    """What the environment's target said when it was asked whether it would take this, before people were."""

    result = serializers.ChoiceField(DryRunResult.choices)
    sentence = serializers.CharField()
    at = serializers.DateTimeField(allow_null=True)


class CommentSerializer(serializers.Serializer[Any]):
    """What somebody said, asked, or wants to have changed."""

    id = serializers.IntegerField()
    kind = serializers.ChoiceField(CommentKind.choices)
    text = serializers.CharField()
    written_by = serializers.CharField()
    written_at = serializers.DateTimeField()
    person = serializers.CharField(allow_null=True, help_text="Who is asked.")
    role = serializers.CharField(allow_null=True, help_text="Or everybody with this role.")
    answers = serializers.IntegerField(allow_null=True, help_text="An earlier comment.")
    settled_at = serializers.DateTimeField(
        allow_null=True, help_text="Since when nobody waits for an answer or a change any more."
    )


class ReviewReadSerializer(serializers.Serializer[Any]):
    """The post-implementation review of an emergency change."""

    owner = serializers.CharField(allow_null=True, help_text="Who is asked to do it.")
    due_at = serializers.DateTimeField()
    is_overdue = serializers.BooleanField(
        help_text="Then the project's next normal change does not begin."
    )
    outcome = serializers.ChoiceField(ReviewOutcome.choices, allow_null=True)
    notes = serializers.CharField()
    reviewed_by = serializers.CharField(allow_null=True)
    reviewed_at = serializers.DateTimeField(allow_null=True)


class ChangeRequestSerializer(serializers.Serializer[Any]):
    """A change request with everything that decides it; describes ``change_request.sql``."""

    number = serializers.IntegerField()
    label = serializers.CharField()  # type: ignore[assignment]  # a field's name that the base class uses otherwise
    project = serializers.CharField()
    environment = serializers.CharField()
    release = ReleaseReadSerializer()
    kind = serializers.ChoiceField(ChangeKind.choices)
    reason = serializers.CharField()
    state = serializers.ChoiceField(ChangeRequestState.choices)
    state_since = serializers.DateTimeField()
    requested_by = serializers.CharField()
    requested_at = serializers.DateTimeField()
    not_before = serializers.DateTimeField(allow_null=True)
    expires_at = serializers.DateTimeField(allow_null=True)
    deployed_at = serializers.DateTimeField(allow_null=True)
    policy = PolicyReadSerializer(allow_null=True)
    statement_digest = serializers.CharField(allow_null=True)
    gates = GateSerializer(many=True)
    rules = RuleSerializer(many=True)
    approvals = ApprovalSerializer(many=True)
    waivers = WaiverReadSerializer(many=True)
    comments = CommentSerializer(many=True)
    review = ReviewReadSerializer(
        allow_null=True, help_text="Null of a change that owes none, or has not ended."
    )
    blocking = serializers.ListField(child=serializers.CharField())
    notices = serializers.ListField(
        child=serializers.CharField(), help_text="What to know before signing; holds nothing up."
    )
    running = RunsThereSerializer(many=True)
    goes_back = serializers.BooleanField(help_text="Whether it replaces something newer.")
    dry_run = DryRunSerializer(
        allow_null=True,
        help_text="Null where the target cannot be asked, as one that is reached by hand.",
    )
    blocked_by = serializers.IntegerField(
        allow_null=True, help_text="While it is queued: the change request that goes first."
    )
    may_begin = MayBeginSerializer()
    overrides = OverrideReadSerializer(many=True)
    deployment = DeploymentReadSerializer(allow_null=True)

    def get_fields(self) -> dict[str, serializers.Field[Any, Any, Any, Any]]:
        """Add what else the requester fills in; what was there from the start has its place above."""
        declared = super().get_fields()
        added = [name for name in ChangeRequest.ASKED if name not in declared]
        return declared | shown_of(ChangeRequest, added)


class ChangeRequestSummarySerializer(serializers.Serializer[Any]):
    """A change request in a list."""

    number = serializers.IntegerField()
    label = serializers.CharField()  # type: ignore[assignment]  # a field's name that the base class uses otherwise
    project = serializers.CharField()
    environment = serializers.CharField()
    release = ReleaseReadSerializer()
    kind = serializers.ChoiceField(ChangeKind.choices)
    state = serializers.ChoiceField(ChangeRequestState.choices)
    state_since = serializers.DateTimeField()
    requested_by = serializers.CharField()
    requested_at = serializers.DateTimeField()
    deployed_at = serializers.DateTimeField(allow_null=True)
    statement_digest = serializers.CharField(allow_null=True)


class VerdictSerializer(serializers.Serializer[Any]):
    """One word for CI. ``done`` says that it is the last one."""

    decision = serializers.ChoiceField(
        ["pending", "blocked", "approved", "rejected", "deployed", "failed"]
    )
    done = serializers.BooleanField()
    may_deploy = serializers.BooleanField(
        help_text="Whether the environment's `gate/` would clear a run now. Informational: only "
        "`gate/` uses up the approval."
    )
    blocked_by = serializers.IntegerField(
        allow_null=True, help_text="While it is queued: the change request that goes first."
    )
    reasons = serializers.ListField(child=serializers.CharField())
    state = serializers.ChoiceField(ChangeRequestState.choices)
