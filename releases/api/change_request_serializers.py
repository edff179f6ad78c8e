"""Request and response serializers for change requests."""

from typing import Any

from drf_spectacular.utils import extend_schema_field, extend_schema_serializer
from rest_framework import serializers

from catalog.api.model_fields import build_request_fields, build_response_fields
from catalog.api.strict import MAX_ID, StrictCharField, StrictChoiceField, StrictSerializer
from releases.api.condition_serializers import build_conditions_field
from releases.api.reasons import ReasonSerializer
from releases.api.risks import RiskSerializer, build_shown_risks_field
from releases.api.values_source import ValuesSourceSerializer
from releases.calendar.start_times import NEXT_CHANGE_WINDOW
from releases.context.dry_run import DryRunResult
from releases.models import ChangeKind, ChangeRequest, CommentKind, ReviewOutcome
from releases.models.change_request import ApprovalDecision
from releases.states import ChangeRequestState, GateVerdict
from report_formats.outcomes import EvidenceOutcome

REPORT_ONLY_HELP = (
    "If true, the policy is not enforced, and no state or decision implies an approval."
)


@extend_schema_field({"oneOf": [{"type": "integer", "minimum": 1}, {"type": "string"}]})
class ReleaseReferenceField(serializers.Field[Any, Any, Any, Any]):
    """A reference to a release by ID (an integer) or version (a string)."""

    def to_internal_value(self, data: Any) -> int | str:
        if isinstance(data, str) and 0 < len(data) <= 128 and "\x00" not in data:  # noqa: PLR2004 -- Release.version max_length
            return data
        if isinstance(data, int) and not isinstance(data, bool) and 0 < data <= MAX_ID:
            return data
        raise serializers.ValidationError("Enter a release ID (an integer) or version (a string).")

    def to_representation(self, value: Any) -> Any:
        return value


@extend_schema_field({"oneOf": [{"type": "object"}, {"type": "string"}]})
class ValuesField(serializers.Field[Any, Any, Any, Any]):
    """Helm values as an object, or as the text of a values file."""

    def to_internal_value(self, data: Any) -> dict[str, Any] | str:
        if isinstance(data, dict | str):
            return data
        raise serializers.ValidationError("Enter an object, or the text of a Helm values file.")


NO_DOWNGRADE_HELP = (
    "Return 409 `outdated_build` if a later build has overtaken or replaced the release."
)


class NewChangeRequestSerializer(StrictSerializer):
    """A change request to submit. ``release`` is an ID or a version, and ``environment`` is a name."""

    release = ReleaseReferenceField()
    environment = StrictCharField(max_length=63)
    when = StrictChoiceField(
        [NEXT_CHANGE_WINDOW],
        required=False,
        help_text="Start when the next change window opens. Use instead of `not_before`.",
    )
    no_downgrade = serializers.BooleanField(required=False, help_text=NO_DOWNGRADE_HELP)
    values = ValuesField(
        required=False,
        help_text=(
            "The complete Helm values for this environment, as an object or as YAML. If omitted, the "
            "deployed values carry over. They are never returned."
        ),
    )
    values_source = ValuesSourceSerializer(required=False)

    def get_fields(self) -> dict[str, serializers.Field[Any, Any, Any, Any]]:
        """Add the model fields that the requester fills in."""
        fields = build_request_fields(ChangeRequest, ChangeRequest.REQUESTER_FIELDS)
        fields["reason"].required = False
        fields[
            "reason"
        ].help_text = "Defaults to a summary of the release notes or the new commits."
        return super().get_fields() | fields


class DecisionSerializer(StrictSerializer):
    """An approval of the statement identified by the change request's ``statement_digest``."""

    statement_digest = StrictCharField(max_length=71)
    comment = StrictCharField(max_length=4000, required=False, allow_blank=True)
    risks = build_shown_risks_field()
    conditions = build_conditions_field(
        "Follow-up work that you require. It does not delay the deployment."
    )
    unpin = serializers.BooleanField(
        required=False, help_text="Also unpin the environment. Requires `handle_incidents`."
    )


class ConfirmationSerializer(StrictSerializer):
    """A confirmation of the statement identified by the change request's ``statement_digest``."""

    statement_digest = StrictCharField(max_length=71)
    risks = build_shown_risks_field()
    comment = StrictCharField(max_length=4000, required=False, allow_blank=True)


class RejectionSerializer(StrictSerializer):
    """A rejection and its reason."""

    statement_digest = StrictCharField(max_length=71)
    comment = StrictCharField(max_length=4000)


class WithdrawalSerializer(StrictSerializer):
    """A withdrawal. Both fields are optional."""

    statement_digest = StrictCharField(max_length=71, required=False)
    comment = StrictCharField(max_length=4000, required=False, allow_blank=True)


class RescheduleSerializer(StrictSerializer):
    """The new start. Send either `not_before` or `when`."""

    when = StrictChoiceField(
        [NEXT_CHANGE_WINDOW], required=False, help_text="Start when the next change window opens."
    )
    comment = StrictCharField(max_length=4000, required=False, allow_blank=True)

    def get_fields(self) -> dict[str, serializers.Field[Any, Any, Any, Any]]:
        """Add the start time, as on a new request."""
        return super().get_fields() | build_request_fields(ChangeRequest, ["not_before"])

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        """Keep an empty body from removing the start time."""
        if "not_before" not in attrs and "when" not in attrs:
            raise serializers.ValidationError(
                {"not_before": ["Enter a start time, or null to start as soon as it is approved."]}
            )
        return attrs


class ReviewSerializer(StrictSerializer):
    """The result of an emergency change's post-implementation review."""

    outcome = serializers.ChoiceField(ReviewOutcome.choices)
    notes = StrictCharField(max_length=4000)


class OverrideSerializer(StrictSerializer):
    """The reason why a change cannot wait for the current restrictions to end."""

    reason = StrictCharField(max_length=2000)
    reviewed = serializers.ListField(
        child=StrictCharField(max_length=4000),
        required=False,
        max_length=100,
        help_text="The deployment restrictions that you reviewed, copied from `may_begin.reasons`. "
        "The call fails with 409 if a new restriction has started since.",
    )


@extend_schema_serializer(component_name="PersonRead")
class UserReadSerializer(serializers.Serializer[Any]):
    """A user."""

    username = serializers.CharField()
    name = serializers.CharField()


class ReleaseReadSerializer(serializers.Serializer[Any]):
    """The release to deploy."""

    id = serializers.IntegerField()
    version = serializers.CharField()
    content_digest = serializers.CharField()


class PolicyReadSerializer(serializers.Serializer[Any]):
    """The policy version that the request was evaluated against."""

    name = serializers.CharField()
    version = serializers.IntegerField()
    digest = serializers.CharField()


class GateReportSerializer(serializers.Serializer[Any]):
    """One of several reports that a gate evaluated together."""

    id = serializers.IntegerField()
    artifact_version = serializers.IntegerField(
        allow_null=True,
        help_text="The artifact version that the report covers, or null for the whole release.",
    )
    name = serializers.CharField()
    outcome = serializers.ChoiceField([str(outcome) for outcome in EvidenceOutcome])
    summary = serializers.CharField()


class GateSerializer(serializers.Serializer[Any]):
    """A gate's result. Only `pass`, `warn` and `waived` allow the change."""

    name = serializers.CharField()
    outcome = serializers.ChoiceField([str(verdict) for verdict in GateVerdict])
    applicable = serializers.BooleanField(
        help_text="False if the gate checked nothing. Its outcome is then `pass`, because it does "
        "not block, but do not count it as passed."
    )
    detail = serializers.CharField()
    satisfied_by = serializers.CharField(help_text="How to make the gate pass.")
    artifact_version = serializers.IntegerField(allow_null=True)
    evidence = serializers.IntegerField(
        allow_null=True, help_text="The latest report that the gate evaluated."
    )
    reports = GateReportSerializer(
        many=True,
        help_text="All evaluated reports, if there was more than one. Worst first, at most 50.",
    )
    waiver = serializers.IntegerField(
        allow_null=True, help_text="The ID of the waiver that covers the gate."
    )
    manual_uploaders = UserReadSerializer(
        many=True, help_text="Users who manually uploaded the gate's evidence. They cannot approve."
    )


class WaiverReadSerializer(serializers.Serializer[Any]):
    """A waiver that applies to this request or was created on it."""

    id = serializers.IntegerField()
    gate = serializers.CharField()
    artifact_version = serializers.IntegerField(allow_null=True)
    reason = serializers.CharField()
    compensating_control = serializers.CharField()
    waived_by = serializers.CharField()
    waived_at = serializers.DateTimeField()
    expires_at = serializers.DateTimeField()
    ended_at = serializers.DateTimeField(allow_null=True)


@extend_schema_serializer(component_name="Excluded")
class ExcludedApproverSerializer(UserReadSerializer):
    """A user who has the required role but cannot approve this change."""

    why = serializers.CharField()


@extend_schema_serializer(component_name="Eligible")
class EligibleApproverSerializer(UserReadSerializer):
    """A user who can still approve."""

    away_until = serializers.DateTimeField(
        required=False, help_text="Present only if the user is absent."
    )


class RuleSerializer(serializers.Serializer[Any]):
    """The progress of one approval rule. Each rule must be satisfied separately."""

    name = serializers.CharField()
    title = serializers.CharField()
    required = serializers.IntegerField()  # type: ignore[assignment]  # shadows a base class attribute
    given = serializers.IntegerField()
    missing = serializers.IntegerField()
    eligible = EligibleApproverSerializer(many=True)
    signed_by = UserReadSerializer(many=True)
    excluded = ExcludedApproverSerializer(many=True)
    reason = serializers.CharField(required=False, help_text="Why a rule with `when` applies.")
    needs_two_people = serializers.BooleanField(
        required=False,
        help_text="Whether an unknown author makes the change need two people. This and the following "
        "fields are present only if it does, or if an author may approve.",
    )
    accepts_any_approver = serializers.BooleanField(
        required=False,
        help_text="Whether the rule has too few members, so that any approver can be the additional person.",
    )
    reviews_given = serializers.IntegerField(
        required=False,
        help_text="How many people have approved or endorsed. Show it instead of `given`.",
    )
    reviews_required = serializers.IntegerField(
        required=False, help_text="The fewest people who must do so. Show it instead of `required`."
    )
    unreviewed_authors = UserReadSerializer(
        many=True, required=False, help_text="Approvers whose own commits still need someone else."
    )
    can_confirm = UserReadSerializer(
        many=True,
        required=False,
        help_text="Requesters and registrars whose endorsement can count.",
    )
    confirmed_by = UserReadSerializer(many=True, required=False)
    can_complete = UserReadSerializer(
        many=True,
        required=False,
        help_text="Users whose approval or endorsement would meet all rules.",
    )


class ApprovalSerializer(serializers.Serializer[Any]):
    """A user's approval or rejection."""

    id = serializers.IntegerField()
    person = UserReadSerializer()
    roles = serializers.ListField(child=serializers.CharField())
    decision = serializers.ChoiceField(
        [row for row in ApprovalDecision.choices if row[0] != ApprovalDecision.ENDORSED]
    )
    comment = serializers.CharField()
    reauthentication = serializers.CharField(
        help_text="How the approver re-authenticated: `passkey`, `totp`, `recovery_code`, "
        "`password` or `sso`. Empty if they did not."
    )
    statement_digest = serializers.CharField()
    given_at = serializers.DateTimeField()
    voided_at = serializers.DateTimeField(allow_null=True)
    void_reason = serializers.CharField()


class DeploymentReadSerializer(serializers.Serializer[Any]):
    """The latest deployment attempt."""

    id = serializers.IntegerField()
    state = serializers.CharField()
    reason = serializers.CharField()
    started_at = serializers.DateTimeField()
    finished_at = serializers.DateTimeField(allow_null=True)


@extend_schema_serializer(component_name="RunsThere")
class DeployedArtifactSerializer(serializers.Serializer[Any]):
    """The deployed version of one of the release's artifacts, now or when this deployment started."""

    artifact = serializers.CharField()
    version = serializers.CharField()
    digest = serializers.CharField()
    change_request = serializers.IntegerField(
        help_text="The change request that deployed this version."
    )
    is_certain = serializers.BooleanField(
        help_text="False if a deployment ended in an unknown state."
    )
    is_newer = serializers.BooleanField(
        help_text="Whether the deployed version is newer, so that this request would downgrade it."
    )
    is_assumed_newer = serializers.BooleanField(
        required=False,
        help_text="Present if the versions cannot be ordered, and the deployed one was registered later.",
    )


class MayBeginSerializer(serializers.Serializer[Any]):
    """Whether the deployment can start now."""

    now = serializers.BooleanField()
    reasons = serializers.ListField(
        child=serializers.CharField(), help_text="The blockers that prevent the start."
    )
    next_opening = serializers.DateTimeField(
        allow_null=True,
        help_text="When the blockers end, not counting gates and approvals. Null if unknown.",
    )


class OverrideReadSerializer(serializers.Serializer[Any]):
    """An override of a freeze, change window or lock."""

    by = UserReadSerializer()
    at = serializers.DateTimeField()
    reason = serializers.CharField()


class DryRunSerializer(serializers.Serializer[Any]):
    """The result of the dry run on the deployment target, which runs before approvals are requested."""

    result = serializers.ChoiceField(DryRunResult.choices)
    sentence = serializers.CharField()
    at = serializers.DateTimeField(allow_null=True)


class CommentSerializer(serializers.Serializer[Any]):
    """A comment, a question or a request for changes."""

    id = serializers.IntegerField()
    kind = serializers.ChoiceField(CommentKind.choices)
    text = serializers.CharField()
    written_by = serializers.CharField()
    written_at = serializers.DateTimeField()
    person = serializers.CharField(allow_null=True, help_text="The user who is asked to answer.")
    role = serializers.CharField(
        allow_null=True, help_text="The role whose members are asked to answer."
    )
    answers = serializers.IntegerField(
        allow_null=True, help_text="The ID of the comment that this one replies to."
    )
    settled_at = serializers.DateTimeField(
        allow_null=True, help_text="When the question or request for changes was resolved."
    )


class ReviewReadSerializer(serializers.Serializer[Any]):
    """The post-implementation review of an emergency change."""

    owner = serializers.CharField(allow_null=True, help_text="The user assigned to the review.")
    due_at = serializers.DateTimeField()
    is_overdue = serializers.BooleanField(
        help_text="An overdue review blocks the project's next normal change."
    )
    outcome = serializers.ChoiceField(ReviewOutcome.choices, allow_null=True)
    notes = serializers.CharField()
    reviewed_by = serializers.CharField(allow_null=True)
    reviewed_at = serializers.DateTimeField(allow_null=True)


class WouldBlockSerializer(serializers.Serializer[Any]):
    """Something that would have blocked a report-only change."""

    cause = serializers.CharField()
    message = serializers.CharField()


class ReviewedPullRequestSerializer(serializers.Serializer[Any]):
    """A pull request that the change includes."""

    number = serializers.IntegerField()
    url = serializers.CharField()


class CodeReviewProblemSerializer(serializers.Serializer[Any]):
    """Why a commit, or the whole change, does not count as reviewed."""

    commit = serializers.CharField(help_text="Empty if the problem is not about one commit.")
    code = serializers.CharField()
    message = serializers.CharField()


class ExemptCommitSerializer(serializers.Serializer[Any]):
    """A commit that nobody reviewed, because the policy lets this bot push it."""

    commit = serializers.CharField()
    bot = serializers.CharField(help_text="Its username at the Git provider.")


class CodeReviewResultSerializer(serializers.Serializer[Any]):
    """The result over all changed items, also if the gate only warns or was waived."""

    status = serializers.CharField(help_text="`passed`, `failed`, `inconclusive` or `not_checked`.")
    reviewers = serializers.ListField(
        child=serializers.CharField(), help_text="The usernames of those whose review counted."
    )
    pull_requests = ReviewedPullRequestSerializer(many=True)
    problems = CodeReviewProblemSerializer(many=True)
    exempt_commits = ExemptCommitSerializer(many=True)


class ChangeRequestSerializer(serializers.Serializer[Any]):
    """A change request with its gates, approvals and deployment status."""

    number = serializers.IntegerField()
    label = serializers.CharField()  # type: ignore[assignment]  # shadows a base class attribute
    project = serializers.CharField()
    environment = serializers.CharField()
    release = ReleaseReadSerializer()
    kind = serializers.ChoiceField(ChangeKind.choices)
    reason = serializers.CharField()
    state = serializers.ChoiceField(ChangeRequestState.choices)
    report_only = serializers.BooleanField(help_text=REPORT_ONLY_HELP)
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
    immediate = serializers.BooleanField(
        help_text="Whether it is a rollback that skips approval rules, and is reviewed afterward."
    )
    review = ReviewReadSerializer(
        allow_null=True, help_text="Null if no review is required or the change has not finished."
    )
    reasons = ReasonSerializer(many=True)
    blocking = serializers.ListField(child=serializers.CharField())
    notices = serializers.ListField(
        child=serializers.CharField(),
        help_text="Information for approvers. Notices do not block the change.",
    )
    risks = RiskSerializer(
        many=True,
        help_text="Worst first. Empty once the request has ended, except for an emergency change.",
    )
    running = DeployedArtifactSerializer(many=True)
    code_review = CodeReviewResultSerializer(
        allow_null=True, help_text="Null if the policy has no code review gate."
    )
    would_block = WouldBlockSerializer(many=True)
    not_applied = serializers.ListField(
        child=serializers.CharField(),
        help_text="Once it is deployed, the artifacts that the target did not apply.",
    )
    goes_back = serializers.BooleanField(help_text="Whether the change is a downgrade.")
    dry_run = DryRunSerializer(
        allow_null=True,
        help_text="Null if the target does not support dry runs, as with manual deployments.",
    )
    blocked_by = serializers.IntegerField(
        allow_null=True,
        help_text="While queued, the number of the change request that this one is waiting for.",
    )
    may_begin = MayBeginSerializer()
    overrides = OverrideReadSerializer(many=True)
    deployment = DeploymentReadSerializer(allow_null=True)

    def get_fields(self) -> dict[str, serializers.Field[Any, Any, Any, Any]]:
        """Add the requester's model fields that are not declared above."""
        declared = super().get_fields()
        added = [name for name in ChangeRequest.REQUESTER_FIELDS if name not in declared]
        return declared | build_response_fields(ChangeRequest, added)


class ChangeRequestSummarySerializer(serializers.Serializer[Any]):
    """A change request in a list."""

    number = serializers.IntegerField()
    label = serializers.CharField()  # type: ignore[assignment]  # shadows a base class attribute
    project = serializers.CharField()
    environment = serializers.CharField()
    release = ReleaseReadSerializer()
    kind = serializers.ChoiceField(ChangeKind.choices)
    state = serializers.ChoiceField(ChangeRequestState.choices)
    report_only = serializers.BooleanField(help_text=REPORT_ONLY_HELP)
    state_since = serializers.DateTimeField()
    requested_by = serializers.CharField()
    requested_at = serializers.DateTimeField()
    deployed_at = serializers.DateTimeField(allow_null=True)
    statement_digest = serializers.CharField(allow_null=True)


class VerdictSerializer(serializers.Serializer[Any]):
    """The status of a change request, summarized for CI. ``done`` is true once it is final."""

    decision = serializers.ChoiceField(
        ["pending", "blocked", "approved", "rejected", "deployed", "failed"]
    )
    done = serializers.BooleanField()
    may_deploy = serializers.BooleanField(
        help_text="Whether the environment's `gate/` would clear a run now. Informational: only "
        "`gate/` uses up the approval."
    )
    blocked_by = serializers.IntegerField(
        allow_null=True,
        help_text="While queued, the number of the change request that this one is waiting for.",
    )
    reasons = serializers.ListField(child=serializers.CharField())
    reason_details = ReasonSerializer(
        many=True, help_text="The same as the change request's `reasons`."
    )
    state = serializers.ChoiceField(ChangeRequestState.choices)
    report_only = serializers.BooleanField(help_text=REPORT_ONLY_HELP)
