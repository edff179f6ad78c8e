"""Everything that one page of a change request reads, in a constant number of queries."""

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
    """A change request and what belongs to it; what is not in its parts is read when it is asked for."""

    parts: Parts
    reader: User

    @classmethod
    def of(cls, number: int, reader: User) -> "Story | None":
        """Return the story of a change request that the reader may see."""
        parts = read(number, reader)
        return cls(parts, reader) if parts else None

    @property
    def change_request(self) -> ChangeRequest:
        """Whose story it is."""
        return self.parts.change_request

    @property
    def is_under_way(self) -> bool:
        """Whether the page has something to wait for."""
        is_to_take_back = self.deployment is not None and self.deployment.is_to_take_back
        return self.change_request.state in UNDER_WAY or is_to_take_back

    @property
    def items(self) -> list[ReleaseItem]:
        """What is in the release, by the artifacts' names."""
        return self.parts.items

    @cached_property
    def commits(self) -> Commits:
        """The commits between what runs there and the release; one query, two more where a forge is asked."""
        runs = {name: each.version_id for name, each in self.now.by_artifact.items()}
        built = [
            (item.artifact_version, runs.get(item.artifact_version.artifact.name))
            for item in self.items
            if item.artifact_version.artifact.kind not in TRAINED
        ]
        sent = commits_between(built)
        return (
            with_forge_details(sent, built, self.parts.repositories)
            if self.parts.repositories
            else sent
        )

    @property
    def gates(self) -> list[GateResult]:
        """The gates' present outcomes."""
        return self.parts.gates

    @property
    def approvals(self) -> list[Approval]:
        """Every signature, also those that no longer count; oldest first."""
        return self.parts.approvals

    @cached_property
    def events(self) -> list[Event]:
        """What happened, oldest first, with sentences."""
        return newest_of(self.change_request.audit_stream)

    @property
    def last_event(self) -> int:
        """The newest event's id; 0 when nothing was recorded."""
        if "events" in self.__dict__:
            return self.events[-1].pk if self.events else 0
        return self.parts.last_event

    @property
    def deployment(self) -> Deployment | None:
        """The last attempt to carry it out."""
        return self.parts.deployment

    @property
    def asked_check(self) -> DeploymentStep | None:
        """The check that waits for a person's word, if one does."""
        if self.deployment is None or self.deployment.reason:
            return None
        begun = (step for step in self.steps if step.state == StepState.RUNNING)
        return next((step for step in begun if waits_for_word(step.record)), None)

    @property
    def steps(self) -> list[DeploymentStep]:
        """The steps of that attempt."""
        return self.parts.steps

    @cached_property
    def now(self) -> Now:
        """What runs there; for a request that has been carried out, what ran before it."""
        done = self.deployment
        before = done.pk if done and done.state == DeploymentState.SUCCEEDED else None
        return runs_in(self.change_request.environment_id, before=before)

    @property
    def doubts(self) -> list[Doubt]:
        """Why nobody knows what runs there now; of its own end a request tells elsewhere."""
        if self.change_request.deployed_at:
            return []
        return [each for each in self.now.doubts if each.number != self.change_request.number]

    @property
    def replaced_by(self) -> int | None:
        """The change request that was carried out here after this one, if one was."""
        return self.parts.replaced_by

    @property
    def permissions(self) -> ProjectPermissions:
        """What the reader may do in the project."""
        return self.parts.permissions

    @property
    def path(self) -> list[Environment]:
        """The project's environments in the order of promotion."""
        return self.parts.path

    @cached_property
    def policy(self) -> Policy | None:
        """The policy that the change request was last evaluated against."""
        return evaluated_policy(self.change_request)

    @cached_property
    def reports(self) -> Mapping[tuple[int, str], Parsed]:
        """What was measured and found in every version that is in the release or runs now; one query.

        By version and kind of evidence.
        """
        running = self.now.by_artifact
        ids = {item.artifact_version_id for item in self.items}
        ids |= {
            running[item.artifact_version.artifact.name].version_id
            for item in self.items
            if item.artifact_version.artifact.name in running
        }
        kinds = {"metrics", *(kind.kind for kind in kinds_naming_flaws())}
        excusing = {gate.excused_by for gate in self.policy.gates} if self.policy else set()
        return merged_reports(ids, kinds.union(filter(None, excusing)))

    @cached_property
    def rules(self) -> list[dict[str, Any]]:
        """The approval rules as they stood at the last evaluation."""
        rules: list[dict[str, Any]] = self.change_request.rules
        return rules

    @cached_property
    def own_signature(self) -> Approval | None:
        """The reader's decision that counts, if there is one."""
        return next(
            (
                each
                for each in reversed(self.approvals)
                if each.person_id == self.reader.pk and each.voided_at is None
            ),
            None,
        )
