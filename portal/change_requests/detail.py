"""Load the data of the change request page in a constant number of queries."""

from dataclasses import dataclass
from datetime import datetime
from functools import cached_property, partial
from typing import Any

from audit.models import Event
from catalog.access.project_permissions import ProjectPermissions
from catalog.display.timeline import get_recent_events
from catalog.models import ArtifactVersion, Environment, User
from deployments.checks.registry import awaits_manual_verification
from deployments.live_state.deployed_state import DeployedState, UnknownDeploymentState
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import Deployment, DeploymentState, DeploymentStep, StepState
from integrations.git_providers.details import add_provider_details
from models_registry.models.alias import UNFINISHED_STATES, AliasOrder
from portal.change_requests.query import ChangeRequestData, load_change_request_data
from releases.contents.commits import ReleaseCommits
from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.models import (
    Approval,
    ChangeRecord,
    ChangeRequest,
    Condition,
    GateResult,
    ReleaseItem,
)
from releases.models.environment_state import UNCERTAIN_OUTCOMES
from releases.policy.baselines.effective import get_evaluated_policy
from releases.policy.document import Policy
from releases.reasons import Effect, Reason
from releases.reasons.stored import WORDING_VERSION, get_reasons, parse_reason
from releases.records.commit_details import load_commits
from releases.rules.vulnerabilities import VulnerabilitySummary, summarize_vulnerabilities
from releases.states import ACTIVE_STATES, OPEN_STATES
from releases.validation.conditions import find_open_conditions
from releases.workflow.risks import with_overtaking


@dataclass
class ChangeRequestDetail:
    """A change request as one user sees it. Data beyond the main query is loaded lazily."""

    data: ChangeRequestData
    viewer: User

    @classmethod
    def load(cls, number: int, viewer: User) -> ChangeRequestDetail | None:
        """Load a change request, or return None if it is not visible to the user."""
        data = load_change_request_data(number, viewer)
        return cls(data, viewer) if data else None

    @property
    def change_request(self) -> ChangeRequest:
        return self.data.change_request

    @property
    def is_in_progress(self) -> bool:
        """Whether the request can still change state, so the page should poll."""
        is_rollback_pending = self.deployment is not None and self.deployment.is_to_take_back
        return (
            self.change_request.state in ACTIVE_STATES
            or is_rollback_pending
            or self.is_promotion_pending
        )

    @property
    def is_promotion_pending(self) -> bool:
        """Whether a worker is about to open the request for the next environment."""
        promotion = self.data.auto_promotion
        return promotion is not None and promotion.handled_at is None

    @property
    def items(self) -> list[ReleaseItem]:
        """The release's items, ordered by artifact name."""
        return self.data.items

    @cached_property
    def context(self) -> ChangeContext:
        """The context for comparisons, with the rows that the page has loaded already."""
        context, data = ChangeContext(self.change_request), self.data
        context.items, context.policy = data.items, self.policy
        context.deployment_id, context.version_graph = self.next_deployment_id, None
        context.commit_provider = partial(add_provider_details, repositories=data.repositories)
        return context

    @cached_property
    def risks(self) -> list[Reason]:
        """The risks, worst first. Once the deployment runs, they no longer change."""
        request = self.change_request
        if request.is_final and self.record:
            return [parse_reason(row) for row in self.record.risks]
        risks = get_reasons(request, Effect.RISK)
        if request.state not in OPEN_STATES:
            return risks
        if self._has_unread_reports or request.blocking_wording != WORDING_VERSION:
            risks = evaluate(
                ChangeContext(request)
            ).find_risks()  # a worker is about to store these
        return with_overtaking(risks, self.data.overtaken_by)

    @property
    def _has_unread_reports(self) -> bool:
        if not (self.data.reports and self.gates):
            return False
        return (
            datetime.fromisoformat(self.data.reports[0]["last_added_at"])
            > self.gates[0].evaluated_at
        )

    @property
    def vulnerabilities(self) -> VulnerabilitySummary:
        return summarize_vulnerabilities(self.context, self.gates)

    @cached_property
    def record(self) -> ChangeRecord | None:
        """The change record, once the request has started or closed."""
        is_open = self.change_request.state in OPEN_STATES
        return None if is_open else getattr(self.change_request, "record", None)

    @cached_property
    def commits(self) -> ReleaseCommits:
        return (self.record and load_commits(self.record)) or self.context.commits

    @property
    def gates(self) -> list[GateResult]:
        return self.data.gates

    @property
    def approvals(self) -> list[Approval]:
        """All approvals and rejections, including invalidated ones, oldest first."""
        return self.data.approvals

    @cached_property
    def conditions(self) -> list[Condition]:
        """The request's conditions and, until it starts, the other open ones of its artifacts."""
        if not self.data.has_conditions:
            return []
        rows = Condition.objects.filter(change_request=self.change_request)
        if self.change_request.state in OPEN_STATES:
            rows |= find_open_conditions([item.artifact_version.artifact_id for item in self.items])
        return list(rows.for_display())

    @cached_property
    def pending_aliases(self) -> list[AliasOrder]:
        """The deployment's alias updates that have not reached the model registry."""
        if not self.data.has_pending_aliases:
            return []
        orders = AliasOrder.objects.filter(
            change_request=self.change_request.number, state__in=UNFINISHED_STATES
        )
        return list(orders.select_related("version__model__registry", "environment"))

    @cached_property
    def events(self) -> list[Event]:
        """The audit events with their descriptions, oldest first."""
        return get_recent_events(self.change_request.audit_stream)

    @property
    def last_event(self) -> int:
        """The ID of the latest audit event, or 0."""
        if "events" in self.__dict__:
            return self.events[-1].pk if self.events else 0
        return self.data.last_event

    @property
    def deployment(self) -> Deployment | None:
        """The latest deployment attempt."""
        return self.data.deployment

    @property
    def pending_manual_check(self) -> DeploymentStep | None:
        """The post-deploy check that is waiting for manual verification, if any."""
        if self.deployment is None or self.deployment.reason or self.deployment.stopped_at:
            return None
        running_steps = (step for step in self.steps if step.state == StepState.RUNNING)
        return next(
            (step for step in running_steps if awaits_manual_verification(step.record)), None
        )

    @property
    def steps(self) -> list[DeploymentStep]:
        return self.data.steps

    @cached_property
    def deployed_state(self) -> DeployedState:
        """The state that the request changes, changed or would have changed."""
        return get_deployed_state(
            self.change_request.environment_id, before=self.next_deployment_id
        )

    @cached_property
    def attempted_versions(self) -> list[ArtifactVersion]:
        """The other versions that a failed or lost deployment may have left running before this change."""
        if not self.deployed_state.doubts:
            return []
        request = self.change_request
        requested = {item.artifact_version.digest for item in self.items}
        attempts = [
            row for row in self.context.possible_versions if row.outcome in UNCERTAIN_OUTCOMES
        ]
        if request.is_final and not request.deployed_at:  # the state can include later attempts
            attempts = [row for row in attempts if row.number < request.number]
        return [row.version for row in attempts if row.version.digest not in requested]

    @cached_property
    def next_deployment_id(self) -> int | None:
        """For a closed request, the first successful deployment after its last evaluation."""
        request = self.change_request
        if self.deployment and self.deployment.state == DeploymentState.SUCCEEDED:
            return self.deployment.pk
        if not (request.is_final and self.gates):
            return None
        later = Deployment.objects.filter(
            environment=request.environment_id,
            state=DeploymentState.SUCCEEDED,
            finished_at__gt=self.gates[0].evaluated_at,
        )
        return later.order_by("pk").values_list("pk", flat=True).first()

    @property
    def unknown_states(self) -> list[UnknownDeploymentState]:
        """The reasons why the live state is unknown, except this request's own deployment."""
        if self.change_request.deployed_at or self.next_deployment_id:
            return []
        state, request = self.deployed_state, self.change_request
        unknown = [row for row in state.doubts if row.number != request.number]
        if state.in_progress and state.in_progress.number == request.undoes_id:
            return [state.in_progress, *unknown]
        return unknown

    @property
    def replaced_by(self) -> int | None:
        """The number of the request deployed to this environment after this one, if any."""
        return self.data.replaced_by

    @property
    def permissions(self) -> ProjectPermissions:
        return self.data.permissions

    @property
    def environments(self) -> list[Environment]:
        """The project's environments in promotion order."""
        return self.data.environments

    @cached_property
    def policy(self) -> Policy | None:
        """The policy that the change request was last evaluated against."""
        return get_evaluated_policy(self.change_request)

    @cached_property
    def rules(self) -> list[dict[str, Any]]:
        """The approval rules as of the last evaluation."""
        rules: list[dict[str, Any]] = self.change_request.rules
        return rules

    @cached_property
    def own_approval(self) -> Approval | None:
        """The viewer's valid approval or rejection, if any."""
        return next(
            (
                approval
                for approval in reversed(self.approvals)
                if approval.person_id == self.viewer.pk and approval.voided_at is None
            ),
            None,
        )
