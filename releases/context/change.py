"""``ChangeContext``: everything that the rules may know about one change request."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from typing import Any, Self

from django.db import connection
from django.db.models import Exists, F, OuterRef, Q, QuerySet
from django.utils import timezone

from catalog.artifacts.identity import SameContent, find_same_content, prefetch_same_content
from catalog.models import Artifact, ArtifactKind, ArtifactVersion, Project, UserKind
from common.db.compiled_query import compiled_query
from releases.approvals.duties.involvement import get_recorded_involvement
from releases.blockers.start_check import DeploymentStartCheck, check_deployment_start
from releases.contents.change_history import ChangeHistory, find_change_history
from releases.contents.commits import (
    COMMIT_PROVIDER,
    CommitProvider,
    ReleaseCommits,
    get_commits_between,
)
from releases.contents.deployed_versions import (
    DeployedVersion,
    find_possible_versions,
    select_starting_versions,
)
from releases.contents.further_commits import FurtherCommits
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.same_releases import OverlappingRelease, find_overlapping_releases
from releases.contents.stored_summary import get_summary
from releases.contents.values import changes_values
from releases.contents.values_history import (
    ValuesHistory,
    find_original_values_history,
    find_values_history,
)
from releases.contents.version_changes import VersionChange, build_version_changes
from releases.contents.version_graph import VersionGraph
from releases.context.differences import DifferenceFacts
from releases.context.exposure import ExposureFacts
from releases.context.fact import ExpiredContextError, fact
from releases.context.gates import GateFacts
from releases.context.loaders.disputes import select_open_comments
from releases.context.loaders.outside_commits import find_outside_commits
from releases.context.models import ModelFacts
from releases.context.past import PastFacts
from releases.context.people import PeopleFacts
from releases.context.recovery import RecoveryFacts
from releases.context.reports import ReportFacts
from releases.context.target import TargetFacts
from releases.history.earlier_clearance import find_cleared_request
from releases.models import (
    Approval,
    ApprovalDecision,
    ChangeKind,
    ChangeRequest,
    Comment,
    Condition,
    HelmValues,
    Release,
    ReleaseItem,
    Statement,
)
from releases.policy.baselines.effective import EffectivePolicy, get_effective_policy
from releases.policy.document import Policy
from releases.quarantine.lookup import QuarantineMatch, find_release_quarantines
from releases.states import ChangeRequestState
from releases.validation.conditions import find_open_conditions


class ChangeContext:
    """The facts of a change request at one time. Each is loaded when it is first read, and only once.

    Create one for each action, after taking the lock. It expires when that transaction ends, or when
    ``apply_evaluation`` has stored its result. After any other write, create a new one.
    """

    def __init__(self, change_request: ChangeRequest, *, at: datetime | None = None) -> None:
        self.change_request = change_request
        self.at = at or timezone.now()
        self.project = change_request.project
        self.environment = change_request.environment
        self.release = change_request.release
        self.is_new = change_request.state == ChangeRequestState.SUBMITTED
        """Whether it has never been evaluated, and so has no results, approvals or comments."""
        self.deployment_id: int | None = None
        """For a closed request, set this to compare it with the state before that deployment."""
        self.people = PeopleFacts(self)
        self.reports = ReportFacts(self)
        self.exposure = ExposureFacts(self)
        self.gates = GateFacts(self)
        self.past = PastFacts(self)
        self.recovery = RecoveryFacts(self)
        self.models = ModelFacts(self)
        self.target = TargetFacts(self)
        self.differences = DifferenceFacts(self)
        self._transactions: list[object] | None = list(connection.atomic_blocks)

    @classmethod
    def for_recheck(
        cls, request: ChangeRequest, policy: Policy, items: list[ReleaseItem], *, at: datetime
    ) -> Self:
        """Return a context for evaluating some gates of a deployed request again, on some of its items."""
        context = cls(request, at=at)
        context.policy, context.items = policy, items
        context.deployed, context.restored = [], None
        context.people.involvement = get_recorded_involvement(request)
        context.target.gate_diff = request.dry_run.get("diff")
        return context

    def expire(self) -> None:
        """Refuse to load more facts, because they would not match those that are loaded."""
        self._transactions = None

    def check_is_current(self) -> None:
        """Raise ``ExpiredContextError`` if the context has expired."""
        opened = self._transactions
        if opened is None or (opened and connection.atomic_blocks[: len(opened)] != opened):
            raise ExpiredContextError(
                f"The context of {self.change_request.label} has expired. Create a new one."
            )

    # The release

    @fact
    def items(self) -> list[ReleaseItem]:
        return load_release_items(self.release)

    @fact
    def versions(self) -> list[ArtifactVersion]:
        return [item.artifact_version for item in self.items]

    @fact
    def sources(self) -> list[Release]:
        """The source releases, if Gatehouse composed the release."""
        return self.release.sources

    @fact
    def same_content(self) -> SameContent:
        """The other labels and names of the requested and the deployed content."""
        prefetch_same_content([*self.versions, *(row.version for row in self.deployed)])
        return find_same_content(self.versions)

    @fact
    def overlapping_releases(self) -> list[OverlappingRelease]:
        """The releases with a changed digest or, without a change, with the newest one."""
        newest = sorted(self.versions, key=lambda version: version.pk)[-1:]
        return find_overlapping_releases(self.versions, self.changed or newest)

    @fact
    def same_release_ids(self) -> set[int]:
        """The releases with exactly these digests, including this one."""
        return {row.release.pk for row in self.overlapping_releases if row.is_same(self.versions)}

    @fact
    def quarantines(self) -> list[QuarantineMatch]:
        """The quarantines on the release's content, including removed ones."""
        if not self.past.quarantine_times:
            return []
        return find_release_quarantines(self.release, self._identified_versions)

    @property
    def _identified_versions(self) -> list[ArtifactVersion]:
        """The versions, once ``find_same_content`` needs no query for them."""
        return [version for version in self.versions if version.pk in self.same_content]

    # The policy

    @fact
    def active_policies(self) -> EffectivePolicy:
        return get_effective_policy(self.environment)

    @fact
    def effective(self) -> EffectivePolicy:
        """The active policies, with the approval rules for the risk tiers of the release's models."""
        active = self.active_policies
        if active.policy is None or not active.policy.reads_model_tiers:
            return active
        return active.for_model_tiers(self.model_tiers.values())

    @fact
    def model_tiers(self) -> dict[str, str]:
        """The risk tiers by model name, if a policy depends on them."""
        policy = self.active_policies.policy
        tiers = self.models.risk_tiers if policy and policy.reads_model_tiers else {}
        return {row.artifact.name: tiers[row.pk] for row in self.versions if tiers.get(row.pk)}

    @fact
    def kind(self) -> str:
        """The kind whose rules apply. A rollback whose content never ran here is a promotion."""
        kind = self.change_request.kind
        return ChangeKind.PROMOTION if kind == ChangeKind.ROLLBACK and not self.restored else kind

    @fact
    def policy(self) -> Policy | None:
        """The combined policy for this kind of change, before any exemption."""
        return self.effective.policy and self.effective.policy.for_change_kind(self.kind)

    # What it changes

    @fact
    def possible_versions(self) -> list[DeployedVersion]:
        """The deployed versions of its artifacts, and the attempts that may have replaced them."""
        artifacts = [row.artifact_id for row in self.versions]
        return find_possible_versions([self.environment.pk], artifacts, before=self.deployment_id)

    @fact
    def deployed(self) -> list[DeployedVersion]:
        return select_starting_versions(self.possible_versions)

    @fact
    def applied_version_ids(self) -> dict[int, int]:
        """Artifact ID → the ID of the version that the target has applied."""
        rows = (row.version for row in self.deployed if row.is_certain and row.was_applied)
        return {version.artifact_id: version.pk for version in rows}

    @fact
    def steps(self) -> list[VersionChange]:
        """The deployed and the requested version of each artifact."""
        return build_version_changes(self._identified_versions, self.deployed)

    @fact
    def changed(self) -> list[ArtifactVersion]:
        """The versions whose content is not known to be deployed."""
        return [step.to for step in self.steps if step.changes_content]

    @fact
    def helm_values(self) -> HelmValues | None:
        return self.change_request.helm_values

    @fact
    def changes_values(self) -> bool:
        return changes_values(self.change_request)

    @fact
    def restored(self) -> ChangeRequest | None:
        """The earlier request that cleared the content of a rollback."""
        return find_cleared_request(
            self.change_request, self._identified_versions, self.past.source_requests
        )

    @property
    def restored_unapproved(self) -> ChangeRequest | None:
        """The same, if an enforced rollback returns to a report-only deployment."""
        restored, is_enforced = self.restored, not self.change_request.is_report_only
        return restored if restored and restored.report_only and is_enforced else None

    @fact
    def history(self) -> ChangeHistory:
        """The versions, commits and authors that the release, the Helm values and the scripts add."""
        release, others = self.release_history, self._other_sources
        titles = {commit["id"]: commit["title"] for row in others for commit in row.commits}
        credited = [*release.credits, *(credit for row in others for credit in row.credits)]
        return replace(release, credits=credited, commits={**release.commits, **titles})

    @fact
    def listed_commits(self) -> list[Mapping[str, Any]]:
        """The commits that count, with their people, as CI listed them."""
        listed = [commit for row in self.release_history.included for commit in row.commits]
        return listed + [commit for row in self._other_sources for commit in row.commits]

    @property
    def _other_sources(self) -> list[ValuesHistory | FurtherCommits]:
        return [self.values_history, *self.further_commits]

    @fact
    def further_commits(self) -> list[FurtherCommits]:
        """The commits that count besides those of the versions' lists and the values."""
        return [*self.outside_commits, *filter(None, [self.target.scripts])]

    @fact
    def outside_commits(self) -> list[FurtherCommits]:
        if self.people.has_earlier_rules:
            return []
        return list(find_outside_commits(self.steps, self.release_history))

    @fact
    def has_repository(self) -> bool:
        """Whether the project has connected a Git repository."""
        return any(vars(item).get("has_repository") for item in self.items)

    @fact
    def values_history(self) -> ValuesHistory:
        """Empty unless CI sent changed values. A person who sends them is involved as the requester."""
        request = self.change_request
        if self.past.restoration and self.past.is_return_by_ci and self.changes_values:
            return find_original_values_history(request)
        is_sent = (
            self.changes_values and request.kind != ChangeKind.ROLLBACK and not request.imported
        )
        if not is_sent:
            return ValuesHistory()
        senders = [request.requested_by]
        if (
            request.kind == ChangeKind.EMERGENCY
        ):  # it may have the values of the promotion it replaced
            senders += self.people.get_accounts(request.caused_by).values()
        is_from_ci = any(sender.kind == UserKind.SERVICE for sender in senders)
        return find_values_history(request) if is_from_ci else ValuesHistory()

    @fact
    def release_history(self) -> ChangeHistory:
        return find_change_history(
            self.environment.pk,
            self.steps,
            self.past.requests,
            is_disputed=self.past.is_return_by_ci,
            counts_rebuilds=not self.people.has_earlier_rules,
        )

    @fact
    def version_graph(self) -> VersionGraph | None:
        return next((step.graph for step in self.steps), None)

    @fact
    def reported_commits(self) -> ReleaseCommits:
        """The added and removed commits, according to CI."""
        return get_commits_between(self._commit_ranges, self.environment.pk, self.version_graph)

    @fact
    def commit_provider(self) -> CommitProvider:
        return COMMIT_PROVIDER.load()(self.project.pk)

    @fact
    def commits(self) -> ReleaseCommits:
        """The same, corrected by the project's Git providers, and with those of the values and scripts."""
        commits = self.commit_provider(self.reported_commits, self._commit_ranges)
        values = self.values_history
        commits = commits.including(values.commits, values.repository, "Helm values")
        summary = get_summary(self.change_request)  # so that pages rarely need the history
        for row in self.further_commits if summary and summary.further_commits else ():
            commits = commits.including(row.commits, row.repository, row.name)
        return commits

    @property
    def _commit_ranges(self) -> list[tuple[ArtifactVersion, int | None]]:
        return [
            (version, self.applied_version_ids.get(version.artifact_id))
            for version in self.versions
            if version.artifact.kind not in NON_CUMULATIVE_KINDS
        ]

    # Its review and start

    @fact
    def decisions(self) -> list[Approval]:
        """The approvals and confirmations that have not been invalidated."""
        return [] if self.is_new else _load_decisions(self.change_request.pk)

    @fact
    def approved_statement(self) -> Statement | None:
        """The current statement, if it has approvals."""
        return self.change_request.statement if self.decisions else None

    @fact
    def open_comments(self) -> list[Comment]:
        if self.is_new or not self.past.disputes.has_open_comments:
            return []
        return _load_comments(self.change_request.pk)

    @fact
    def open_conditions(self) -> list[Condition]:
        """The open conditions of this and other requests for its artifacts, and of their validations."""
        return _load_conditions([version.artifact_id for version in self.versions])

    @fact
    def start(self) -> DeploymentStartCheck:
        """Whether the deployment may start now, regardless of gates and approvals."""
        return check_deployment_start(self.change_request, at=self.at)

    @fact
    def earliest_start(self) -> datetime | None:
        """None if it may start now, or the time is unknown."""
        return self.start.next_opening


def load_release_items(release: Release) -> list[ReleaseItem]:
    """Return the release's items with their versions and artifacts."""
    items = _load_items(release.pk)
    for item in items:
        item.release = release
    return items


@compiled_query("artifact_version", "artifact_version__artifact")
def _load_items(release_id: int) -> QuerySet[ReleaseItem]:
    others = ArtifactVersion.objects.filter(
        ~Q(commit=""),
        ~Q(pk=OuterRef("artifact_version")),
        artifact=OuterRef("artifact_version__artifact"),
        commit=OuterRef("artifact_version__commit"),
    )
    items = ReleaseItem.objects.filter(release=release_id)
    connected = Project.objects.filter(
        pk=OuterRef("artifact_version__artifact__project"),
        repositories__isnull=False,
        repositories__ended_at=None,
    )
    models = Artifact.objects.filter(
        Q(kind=ArtifactKind.MODEL) | Q(kind=ArtifactKind.PROMPT),
        project=OuterRef("artifact_version__artifact__project"),
    )
    items = items.annotate(
        is_only_build=~Exists(others), has_repository=Exists(connected), has_models=Exists(models)
    )
    return items.order_by("id")


@compiled_query()
def _load_decisions(number: int) -> QuerySet[Approval]:
    decisions = Approval.objects.filter(change_request=number, voided_at=None)
    return decisions.exclude(decision=ApprovalDecision.REJECTED).annotate(
        statement_digest=F("statement__digest")
    )


@compiled_query("written_by")
def _load_comments(number: int) -> QuerySet[Comment]:
    return select_open_comments(number).order_by("pk")


@compiled_query("change_request")
def _load_conditions(artifacts: list[int]) -> QuerySet[Condition]:
    return find_open_conditions(artifacts)
