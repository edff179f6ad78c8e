"""Load the data of the change request page in a constant number of queries."""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from audit.models import Event
from catalog.models import Environment, User
from catalog.project_permissions import ProjectPermissions
from catalog.timeline import newest_of
from deployments.checks.registry import waits_for_word
from deployments.models import Deployment, DeploymentState, DeploymentStep, StepState
from deployments.running import Doubt, Now, runs_in
from integrations.forges.details import with_forge_details
from portal.change_requests.parts import Parts, read
from releases.baselines.effective import evaluated_policy
from releases.brought import TRAINED
from releases.commits import Commits, commits_between
from releases.models import Approval, ChangeRequest, GateResult, ReleaseItem
from releases.parsers.known import kinds_naming_flaws
from releases.parsers.port import Parsed
from releases.policy_document import Policy
from releases.standing_reports import merged_reports
from releases.states import UNDER_WAY


@dataclass
class Story:
    """A change request as one user sees it. Data beyond the main query is loaded lazily."""

    parts: Parts
    reader: User

    @classmethod
    def of(cls, number: int, viewer: User) -> "Story | None":
        """Load a change request, or return None if it is not visible to the user."""
        data = read(number, viewer)
        return cls(data, viewer) if data else None

    @property
    def change_request(self) -> ChangeRequest:
        return self.parts.change_request

    @property
    def is_under_way(self) -> bool:
        """Whether the request can still change state, so the page should poll."""
        is_rollback_pending = self.deployment is not None and self.deployment.is_to_take_back
        return self.change_request.state in UNDER_WAY or is_rollback_pending

    @property
    def items(self) -> list[ReleaseItem]:
        """The release's items, ordered by artifact name."""
        return self.parts.items

    @cached_property
    def commits(self) -> Commits:
        """The commits between the deployed versions and the release.

        Runs one query, and two more if a Git provider is connected.
        """
        deployed_ids = {
            name: deployed.version_id for name, deployed in self.now.by_artifact.items()
        }
        version_pairs = [
            (item.artifact_version, deployed_ids.get(item.artifact_version.artifact.name))
            for item in self.items
            if item.artifact_version.artifact.kind not in TRAINED
        ]
        commits = commits_between(version_pairs)
        return (
            with_forge_details(commits, version_pairs, self.parts.repositories)
            if self.parts.repositories
            else commits
        )

    @property
    def gates(self) -> list[GateResult]:
        return self.parts.gates

    @property
    def approvals(self) -> list[Approval]:
        """All approvals and rejections, including invalidated ones, oldest first."""
        return self.parts.approvals

    @cached_property
    def events(self) -> list[Event]:
        """The audit events with their descriptions, oldest first."""
        return newest_of(self.change_request.audit_stream)

    @property
    def last_event(self) -> int:
        """The ID of the latest audit event, or 0."""
        if "events" in self.__dict__:
            return self.events[-1].pk if self.events else 0
        return self.parts.last_event

    @property
    def deployment(self) -> Deployment | None:
        """The latest deployment attempt."""
        return self.parts.deployment

    @property
    def asked_check(self) -> DeploymentStep | None:
        """The post-deploy check that is waiting for manual verification, if any."""
        if self.deployment is None or self.deployment.reason:
            return None
        running_steps = (step for step in self.steps if step.state == StepState.RUNNING)
        return next((step for step in running_steps if waits_for_word(step.record)), None)

    @property
    def steps(self) -> list[DeploymentStep]:
        return self.parts.steps

    @cached_property
    def now(self) -> Now:
        """The environment's current state or, if this request is deployed, the state before it."""
        deployment = self.deployment
        before = (
            deployment.pk if deployment and deployment.state == DeploymentState.SUCCEEDED else None
        )
        return runs_in(self.change_request.environment_id, before=before)

    @property
    def doubts(self) -> list[Doubt]:
        """The reasons why the live state is unknown, except this request's own deployment."""
        if self.change_request.deployed_at:
            return []
        return [
            unknown_state
            for unknown_state in self.now.doubts
            if unknown_state.number != self.change_request.number
        ]

    @property
    def replaced_by(self) -> int | None:
        """The number of the request deployed to this environment after this one, if any."""
        return self.parts.replaced_by

    @property
    def permissions(self) -> ProjectPermissions:
        return self.parts.permissions

    @property
    def path(self) -> list[Environment]:
        """The project's environments in promotion order."""
        return self.parts.path

    @cached_property
    def policy(self) -> Policy | None:
        """The policy that the change request was last evaluated against."""
        return evaluated_policy(self.change_request)

    @cached_property
    def reports(self) -> Mapping[tuple[int, str], Parsed]:
        """Metrics, scans and VEX documents of the release's versions and the deployed ones.

        Keyed by version ID and evidence kind. Runs one query.
        """
        running = self.now.by_artifact
        ids = {item.artifact_version_id for item in self.items}
        ids |= {
            running[item.artifact_version.artifact.name].version_id
            for item in self.items
            if item.artifact_version.artifact.name in running
        }
        kinds = {"metrics", *(kind.kind for kind in kinds_naming_flaws())}
        vex_kinds = {gate.excused_by for gate in self.policy.gates} if self.policy else set()
        return merged_reports(ids, kinds.union(filter(None, vex_kinds)))

    @cached_property
    def rules(self) -> list[dict[str, Any]]:
        """The approval rules as of the last evaluation."""
        rules: list[dict[str, Any]] = self.change_request.rules
        return rules

    @cached_property
    def own_signature(self) -> Approval | None:
        """The viewer's valid approval or rejection, if any."""
        return next(
            (
                approval
                for approval in reversed(self.approvals)
                if approval.person_id == self.reader.pk and approval.voided_at is None
            ),
            None,
        )
