"""Change requests, with their approval statements, gate results and approvals."""

from typing import TYPE_CHECKING, Any, ClassVar, Final

from django.conf import settings
from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.indexes import GinIndex
from django.db import models

from catalog.models import DIGEST, Confirmable, Environment, Project
from catalog.models.project import in_visible_project
from common.long_polls.channels import get_queue_channel, get_request_channel, publish_on_commit
from releases.errors import IllegalTransition
from releases.models.evidence import Evidence
from releases.models.policy import PolicyVersion
from releases.models.release import Release, ReleaseItem
from releases.models.rendering import HelmValues
from releases.models.target_warnings import TargetWarnings, parse_warnings
from releases.states import (
    FINAL_STATES,
    NOT_APPLICABLE,
    OPEN_STATES,
    TRANSITIONS,
    UNSUCCESSFUL_STATES,
    ChangeRequestState,
    ChangeRequestTransition,
    GateVerdict,
    TestingStatus,
)

if TYPE_CHECKING:
    from catalog.models import User


class ChangeKind(models.TextChoices):
    """The type of a change request."""

    PROMOTION = "promotion", "Promotion"
    ROLLBACK = "rollback", "Rollback"
    EMERGENCY = "emergency", "Emergency change"


QUEUE_RANK: Final = "({kind} = 'promotion')"
"""Queue order, as SQL: rollbacks and emergencies (false) before promotions (true), then by number."""

AWAITS_DEPLOYER: Final = models.Q(state=ChangeRequestState.DEPLOYING, check_again_at__isnull=False)
"""Started on a manual target, approval not yet used by a run; see ``releases.clearance.tracking``."""

WAITS_FOR_CALLER_SQL: Final = """(
    (cr.state = 'awaiting_approval' OR cr.state = 'deploying' AND cr.check_again_at IS NOT NULL)
    AND cr.waiting_for @> ARRAY[%(caller)s]::bigint[]
)"""
"""``ChangeRequestQuerySet.waiting_for``, as SQL."""

IS_FULLY_DEPLOYED: Final = models.Q(
    state=ChangeRequestState.DEPLOYED, partly_rolled_back=False, notices=[]
)


class ChangeRequestQuerySet(models.QuerySet["ChangeRequest"]):
    def visible_to(self, user: "User") -> ChangeRequestQuerySet:
        """Return the change requests in projects that the user can see."""
        if user.is_superuser and user.is_active:
            return self
        return self.filter(in_visible_project(user))

    def open(self) -> ChangeRequestQuerySet:
        """Return the requests that have neither started nor ended."""
        return self.filter(state__in=OPEN_STATES)

    def before_deployment(self) -> ChangeRequestQuerySet:
        """Return the requests that are open, or that wait for their deployer."""
        return self.filter(models.Q(state__in=OPEN_STATES) | AWAITS_DEPLOYER)

    def waiting_for(self, user: "User") -> ChangeRequestQuerySet:
        """Return the requests that need this user's approval, for the inbox."""
        can_wait = models.Q(state=ChangeRequestState.AWAITING_APPROVAL) | AWAITS_DEPLOYER
        return self.filter(can_wait, waiting_for__contains=[user.pk])

    def queued(self) -> ChangeRequestQuerySet:
        """Return the queued requests: rollbacks and emergencies first, then the oldest."""
        rank = models.Func(
            "kind",
            template=QUEUE_RANK.format(kind="%(expressions)s"),
            output_field=models.BooleanField(),
        )
        return self.filter(state=ChangeRequestState.QUEUED).order_by(rank, "number")

    def deployed_since(self, failed: ChangeRequest) -> ChangeRequestQuerySet:
        """Return the requests deployed to the same environment after this one failed."""
        return self.filter(environment=failed.environment_id, deployed_at__gt=failed.state_since)

    def applying(self, artifact: Any) -> ChangeRequestQuerySet:
        """Leave out the requests whose target did not apply an artifact, given as an ID or an expression."""
        return self.exclude(not_applied__contains=[artifact])

    def fully_deployed(self) -> ChangeRequestQuerySet:
        """Return the deployed requests of which no part was rolled back."""
        return self.filter(IS_FULLY_DEPLOYED)


class ChangeRequest(Confirmable):
    """A request to deploy a release to an environment; the unit of approval and of audit sampling."""

    REQUESTER_FIELDS: ClassVar = ("kind", "incident", "reason", "ticket", "not_before", "commit")
    """The fields that the requester fills in.

    The form, API, action, statement and page are all derived from these fields. Text fields may
    contain personal data and stay out of the approval statement; the others are included if set.
    """

    number = models.BigAutoField(primary_key=True)
    project = models.ForeignKey(Project, models.PROTECT, related_name="change_requests")
    environment = models.ForeignKey(Environment, models.PROTECT, related_name="change_requests")
    release = models.ForeignKey(Release, models.PROTECT, related_name="change_requests")
    kind = models.CharField(
        max_length=10,
        choices=ChangeKind,
        default=ChangeKind.PROMOTION,
        help_text="A rollback returns to a release that was verified in this environment before.",
        error_messages={
            "invalid_choice": f"The kind must be one of: {', '.join(ChangeKind.values)}."
        },
    )
    incident = models.CharField(
        max_length=200,
        blank=True,
        help_text="For emergency changes: the ID or URL of the incident.",
    )
    ticket = models.CharField(
        max_length=200,
        blank=True,
        help_text="The key or URL of the related ticket, such as PAY-12.",
    )
    commit = models.CharField(
        max_length=64,
        blank=True,
        default="",
        db_default="",
        help_text="The commit that the deployment job checks out, if the release has none or several.",
    )
    reason = models.TextField(
        max_length=4000,
        help_text="Why this change is needed. Shown to approvers and auditors.",
        error_messages={"blank": "Enter a reason. It is shown to approvers and auditors."},
    )
    requested_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    caused_by = ArrayField(
        models.BigIntegerField(),
        default=list,
        db_default=models.Value([], ArrayField(models.BigIntegerField())),
        blank=True,
    )
    """The accounts that made Gatehouse open it, or whose settings it has. They count as requesters."""
    requested_at = models.DateTimeField(auto_now_add=True)
    state = models.CharField(
        max_length=20, choices=ChangeRequestState, default=ChangeRequestState.SUBMITTED
    )
    state_since = models.DateTimeField()
    not_before = models.DateTimeField(
        null=True,
        blank=True,
        help_text="Leave empty to start as soon as the request is approved.",
    )
    expires_at = models.DateTimeField(null=True, blank=True)
    policy_version = models.ForeignKey(
        PolicyVersion, models.PROTECT, null=True, blank=True, related_name="change_requests"
    )
    statement = models.ForeignKey(
        "Statement", models.PROTECT, null=True, blank=True, related_name="+"
    )
    reasons = models.JSONField(
        default=list, db_default=models.Value([], models.JSONField()), editable=False
    )
    """Use ``releases.reasons.stored``, which also renders the released text fields from them."""
    blocking = models.JSONField(default=list)
    """Messages for the current blockers."""
    blocking_wording = models.PositiveSmallIntegerField(default=0, db_default=0, editable=False)
    """The ``WORDING_VERSION`` of the code that wrote ``blocking``; 0 for Gatehouse 0.2.0 and earlier."""
    check_again_at = models.DateTimeField(null=True, blank=True)
    """When to evaluate again: immediately after new evidence, or when something expires."""
    rules = models.JSONField(default=list)
    """The progress of the approval rules at the last evaluation, for display; see releases.eligibility."""
    waiting_for = ArrayField(models.BigIntegerField(), default=list)
    """IDs of the users whose approval would count toward the quorum; used by the inbox."""
    assignees = models.JSONField(default=dict, db_default={}, blank=True)
    """User ID → the reason for which it waits for them; see ``releases.workflow.assignees``."""
    running = models.JSONField(default=list, null=True)
    """The deployed versions of its artifacts at the last evaluation; see releases.step.

    Null if the request was last evaluated before this field existed.
    """
    notices = models.JSONField(default=list)
    """Non-blocking warnings for approvers. A deployed request has one only if it was partly rolled back."""
    partly_rolled_back = models.BooleanField(default=False, db_default=False)
    """0.5.0 and earlier record this only as a notice, so read ``has_been_rolled_back``."""
    risks = models.JSONField(default=list, db_default=models.Value([], models.JSONField()))
    """The risks at the last evaluation, worst first; see ``releases.rules.risks``."""
    shown_findings = ArrayField(models.TextField(), null=True, blank=True, editable=False)
    """For a rollback, the IDs of the serious findings that its dialog showed to the requester."""
    rejected_commits = ArrayField(
        models.CharField(max_length=64), null=True, blank=True, editable=False
    )
    """If it was rejected, the commits that it would have added. Null before 0.5.0."""
    needs_current_metrics = models.BooleanField(default=False, db_default=False, editable=False)
    """Whether gates wait for model metrics that were read after the submission. False before 0.5.0."""
    unknown_authors = models.JSONField(null=True, blank=True, editable=False)
    """The authors without an account at the last evaluation, with ``{}`` for one who has no name.

    Null if it was last evaluated by 0.4.0 or earlier.
    """
    held_by = models.JSONField(default=list)
    """Why the deployment may not start now, even if approved; see releases.may_begin."""
    held_until = models.DateTimeField(null=True, blank=True)
    """The earliest start; null if nothing blocks it or the time is unknown."""
    dry_run = models.JSONField(default=dict, blank=True)
    """The result of the target's dry run; see releases.dry_run."""
    dry_run_warnings = models.JSONField(null=True, blank=True, editable=False)
    """Read it as ``target_warnings``. It is not part of ``dry_run``, where 0.6.0 rejects unknown keys."""
    dry_run_due_at = models.DateTimeField(null=True, blank=True)
    """When to run or retry the dry run."""
    delivery = models.JSONField(null=True, blank=True, editable=False)
    """What the last dry run expects the target to apply; see ``deployments.delivery.plan``."""
    deployed_at = models.DateTimeField(null=True, blank=True)
    not_applied = ArrayField(
        models.BigIntegerField(),
        default=list,
        db_default=models.Value([], ArrayField(models.BigIntegerField())),
        blank=True,
        editable=False,
    )
    """Once it is deployed, the IDs of the artifacts that its target did not apply."""
    run_waiting_at = models.DateTimeField(null=True, blank=True)
    """When a run last waited for it at the CI gate of a pipeline target; see ``queue_order``."""
    run_cleared_at = models.DateTimeField(null=True, blank=True)
    """When a CI gate last cleared a job of the pipeline run that deploys it to a manual target."""
    run_account = models.ForeignKey(
        settings.AUTH_USER_MODEL,
        models.PROTECT,
        null=True,
        blank=True,
        related_name="+",
        db_index=False,
    )
    """The account of that run, if it called the gate itself. It may report the result."""
    takes_back = models.OneToOneField(
        "self", models.PROTECT, null=True, blank=True, related_name="taken_back_by"
    )
    """For an automatic rollback, the change that failed its verification."""
    restores = models.ForeignKey(
        "EnvironmentState",
        models.PROTECT,
        null=True,
        blank=True,
        related_name="+",
        db_index=False,
    )
    """For a rollback, the state that it returns to. Null before 0.7.0."""
    undoes = models.ForeignKey(
        "self", models.PROTECT, null=True, blank=True, related_name="+", db_index=False
    )
    """For a rollback, the latest change or attempt that it undoes. Null for a redeployment."""
    is_immediate = models.BooleanField(default=False, db_default=False, editable=False)
    """Whether it is a rollback that skips approval rules under `rollback.immediate`."""
    helm_values = models.ForeignKey(
        HelmValues, models.PROTECT, null=True, blank=True, related_name="+", db_index=False
    )
    """Null if the deployed values carry over; see ``releases.contents.values``."""
    values_source = models.JSONField(null=True, blank=True, editable=False)
    """The commits that CI sent with the values; see ``releases.contents.values_history``."""
    imported = models.JSONField(null=True, blank=True)
    """For an import, the live state that it approves without deploying anything."""
    report_only = models.BooleanField(default=False, db_default=False, editable=False)
    """Whether the policy is not enforced for it. It follows the environment until the request starts."""
    would_block = models.JSONField(
        default=list, db_default=models.Value([], models.JSONField()), editable=False
    )
    """If it is report-only, what enforcement would have stopped it for, each with `cause` and `message`."""
    summary = models.JSONField(null=True, blank=True, editable=False)
    """Its commits, tickets and authors at the last evaluation. Null before 0.5.0."""
    tests = models.CharField(
        max_length=12, choices=TestingStatus, blank=True, default="", db_default="", editable=False
    )
    """Empty before 0.5.0."""
    code_review = models.JSONField(null=True, blank=True, editable=False)
    """The pull request reviews at the last evaluation. Null if the policy has no code review gate."""

    objects = ChangeRequestQuerySet.as_manager()

    class Meta:
        ordering = ["-number"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(state__in=ChangeRequestState.values),
                name="change_request_state_is_known",
            ),
            models.CheckConstraint(
                condition=models.Q(kind__in=ChangeKind.values), name="change_request_kind_is_known"
            ),
            models.UniqueConstraint(
                fields=["environment", "release"],
                condition=models.Q(state__in=[*sorted(OPEN_STATES), "deploying", "verifying"]),
                name="one_open_request_per_release_and_environment",
            ),
            models.UniqueConstraint(
                fields=["environment"],
                condition=models.Q(state__in=["deploying", "verifying"]),
                name="one_deployment_at_a_time_per_environment",
            ),
        ]
        indexes = [
            models.Index(fields=["requested_at"], name="change_requests_of_a_time"),
            models.Index(fields=["project", "-number"], name="change_requests_of_project"),
            models.Index(fields=["state", "-number"], name="change_requests_by_state"),
            models.Index(
                fields=["environment", "state", "-number"], name="change_requests_of_environment"
            ),
            models.Index(
                fields=["check_again_at"],
                condition=models.Q(check_again_at__isnull=False),
                name="change_requests_to_check",  # for the periodic sweep
            ),
            models.Index(
                fields=["dry_run_due_at"],
                condition=models.Q(dry_run_due_at__isnull=False),
                name="targets_to_ask",  # for the periodic sweep
            ),
            models.Index(
                fields=["environment", "-deployed_at", "-number"],
                condition=models.Q(state="deployed"),
                name="what_runs_where",
            ),
            models.Index(
                fields=["environment", "state_since"],
                condition=models.Q(kind="rollback"),
                name="rollbacks_of_environment",
            ),
            models.Index(
                fields=["requested_by", "-number"],
                condition=models.Q(state__in=[*UNSUCCESSFUL_STATES, ChangeRequestState.BLOCKED]),
                name="stuck_requests_of_a_person",
            ),
            GinIndex(
                fields=["waiting_for"],
                condition=models.Q(state="awaiting_approval"),
                name="inbox_of_a_person",
            ),
            GinIndex(
                fields=["assignees"],
                condition=models.Q(state__in=["blocked", "awaiting_approval", "scheduled"]),
                name="request_assignees",
            ),
        ]

    def __str__(self) -> str:
        return self.label

    def save(self, *args: Any, **kwargs: Any) -> None:
        """Save, and after the commit wake the long polls for this request and for its queue."""
        super().save(*args, **kwargs)
        publish_on_commit(get_request_channel(self.number), get_queue_channel(self.environment_id))

    @classmethod
    def get_requester_fields(cls) -> "dict[str, models.Field[Any, Any]]":
        """Return the fields that the requester fills in, by name."""
        fields = {field.name: field for field in cls._meta.fields}
        return {name: fields[name] for name in cls.REQUESTER_FIELDS}

    @property
    def label(self) -> str:
        """The display name, such as ``CR-12``."""
        return f"CR-{self.number}"

    @property
    def values(self) -> dict[str, Any] | None:
        """The request's own Helm values, which can contain secrets; None if the deployed ones carry over."""
        return self.helm_values.content if self.helm_values else None

    @property
    def is_report_only(self) -> bool:
        """The current value of ``report_only``. An import is an approval, so it is always enforced."""
        if self.state in OPEN_STATES:
            return self.environment.report_only and not self.imported
        return self.report_only

    @property
    def is_reviewed_afterward(self) -> bool:
        return self.kind == ChangeKind.EMERGENCY or self.is_immediate

    @property
    def review_subject(self) -> str:
        """What messages about that review call it."""
        return "immediate rollback" if self.is_immediate else "emergency change"

    @property
    def goes_back(self) -> bool:
        """Whether it replaces a newer version, regardless of its kind."""
        return any(deployed["is_newer"] for deployed in self.running or ())

    @property
    def has_been_rolled_back(self) -> bool:
        """Whether the request was rolled back fully or in part."""
        if self.state == ChangeRequestState.DEPLOYED:
            return self.partly_rolled_back or bool(self.notices)
        return self.state == ChangeRequestState.ROLLED_BACK

    @property
    def target_warnings(self) -> TargetWarnings:
        at, message = self.dry_run.get("at", ""), self.dry_run.get("sentence", "")
        return parse_warnings(self.dry_run_warnings, at, message)

    @property
    def awaits_deployer(self) -> bool:
        """See ``AWAITS_DEPLOYER``."""
        return self.state == ChangeRequestState.DEPLOYING and self.check_again_at is not None

    @property
    def is_before_deployment(self) -> bool:
        """A request for a manual target starts before anyone deploys it."""
        return self.state in OPEN_STATES or self.awaits_deployer

    @property
    def is_final(self) -> bool:
        return self.state in FINAL_STATES

    def next_state(self, transition: ChangeRequestTransition) -> ChangeRequestState:
        """Return the state that the transition leads to.

        Raises:
            IllegalTransition: the transition is not allowed in the current state.
        """
        try:
            return TRANSITIONS[ChangeRequestState(self.state), transition]
        except KeyError:
            state_label = ChangeRequestState(self.state).label.lower()
            raise IllegalTransition(
                f"Cannot {transition.label} {self.label} because it is {state_label}."
            ) from None

    @property
    def audit_stream(self) -> str:
        return f"change-request/{self.number}"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "change-request", "id": self.number, "label": self.label}

    @property
    def audit_project(self) -> str:
        return self.project.slug


class Statement(models.Model):
    """An approval statement: the canonical document of everything being approved, and its digest."""

    change_request = models.ForeignKey(ChangeRequest, models.PROTECT, related_name="statements")
    digest = models.CharField(max_length=71, validators=[DIGEST])
    document = models.JSONField()
    made_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["change_request", "digest"], name="statement_once_per_request"
            ),
        ]

    def __str__(self) -> str:
        return self.digest


class GateResult(models.Model):
    """The latest result of one gate for one change request and, usually, one item of its release."""

    change_request = models.ForeignKey(ChangeRequest, models.CASCADE, related_name="gate_results")
    position = models.PositiveSmallIntegerField()
    name = models.CharField(max_length=100)
    item = models.ForeignKey(ReleaseItem, models.PROTECT, null=True, blank=True, related_name="+")
    outcome = models.CharField(max_length=12, choices=GateVerdict)
    applicable = models.BooleanField(default=True, db_default=True)
    """False if the gate checked nothing. Its outcome is then ``pass``; show ``status`` instead."""
    detail = models.TextField()
    satisfied_by = models.TextField(blank=True)
    evidence = models.ForeignKey(Evidence, models.PROTECT, null=True, blank=True, related_name="+")
    """The newest report that the gate read."""
    reports = models.JSONField(default=list, blank=True)
    """The reports, worst first, if the gate read several.

    Each has `id`, `artifact_version` (null for a report about the release), `name`, `outcome` and
    `summary`.
    """
    waiver = models.ForeignKey(
        "Waiver", models.PROTECT, null=True, blank=True, related_name="+", db_index=False
    )
    """The waiver that lets the gate pass, if any."""
    manual_uploaders = ArrayField(
        models.BigIntegerField(),
        default=list,
        db_default=models.Value([], ArrayField(models.BigIntegerField())),
    )
    """Ids of the people who manually uploaded its evidence."""
    params = models.JSONField(null=True, blank=True)
    """Use ``releases.reasons.stored.get_gate_params``. Null before 0.6.0."""
    evaluated_at = models.DateTimeField()

    uploader_names: tuple[str, ...] | list[str] = ()
    """Names of the ``manual_uploaders`` who uploaded a report themselves, where the query selected them."""
    issuer_names: tuple[str, ...] | list[str] = ()
    """Names of the others, who issued an unconfirmed credential that uploaded one."""

    class Meta:
        ordering = ["position"]
        constraints = [
            models.UniqueConstraint(
                fields=["change_request", "position"], name="gate_result_position_once"
            ),
            models.CheckConstraint(
                condition=models.Q(outcome__in=GateVerdict.values), name="gate_outcome_is_known"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.name}: {self.outcome}"

    @property
    def status(self) -> str:
        """The outcome to show and to count."""
        return self.outcome if self.applicable else NOT_APPLICABLE


class ApprovalDecision(models.TextChoices):
    APPROVED = "approved", "Approved"
    REJECTED = "rejected", "Rejected"
    ENDORSED = "confirmed", "Endorsed"
    """By a requester or registrar. It is not an approval; see ``releases.policy.review``."""


class Approval(models.Model):
    """One user's decision on one statement. Used once; invalidated if the statement changes."""

    change_request = models.ForeignKey(ChangeRequest, models.PROTECT, related_name="approvals")
    statement = models.ForeignKey(Statement, models.PROTECT, related_name="approvals")
    person = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="approvals")
    person_name = models.CharField(max_length=150)
    roles = ArrayField(models.CharField(max_length=63), default=list)
    decision = models.CharField(max_length=10, choices=ApprovalDecision)
    comment = models.TextField(blank=True, max_length=4000)
    reauthentication = models.CharField(max_length=20, blank=True, default="", db_default="")
    """The ``AuthenticationMethod`` with which the user re-authenticated just before; empty if none."""
    accepted_risks = models.JSONField(null=True, blank=True, editable=False)
    """See ``releases.approvals.accepted_risks``. Null for a rejection, and before 0.7.0."""
    given_at = models.DateTimeField(auto_now_add=True)
    voided_at = models.DateTimeField(null=True, blank=True)
    void_reason = models.CharField(max_length=500, blank=True)

    class Meta:
        ordering = ["id"]
        constraints = [
            models.UniqueConstraint(
                fields=["change_request", "person"],
                condition=models.Q(voided_at=None),
                name="one_standing_decision_per_person",
            ),
        ]
        indexes = [models.Index(fields=["person", "-given_at"], name="decisions_of_a_person")]

    def __str__(self) -> str:
        return f"{self.person_name} {self.decision} {self.change_request}"
