"""Replay recent change requests against a policy, to show what it would have decided. Read-only.

Each request is evaluated on the data of its last evaluation: the reports that were current, the
prior deployments and the contributors. Role memberships are today's. Gates whose inputs have no
history (comparisons, model cards) reuse the stored result if the gate is identical, and are
otherwise reported as undetermined.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import cached_property
from itertools import chain
from typing import Any, Final

from django.db.models import F, Q
from django.db.models.functions import Coalesce
from django.utils import timezone

from catalog.models import ArtifactKind, ArtifactVersion, Environment, UserKind
from models_registry.inventory.tiers import find_risk_tiers
from models_registry.models import ModelVersion
from releases.approvals.duties.manual_evidence import block_manual_evidence
from releases.approvals.eligibility import find_rule_members
from releases.contents.deployed_versions import DeployedVersion
from releases.contents.version_changes import VersionChange
from releases.evaluation.gate_finding import KNOWN_AUTHORS_GATE, GateFinding
from releases.evaluation.gate_results import build_gate_items
from releases.evaluation.manifest_gates import evaluate_on_diff, reads_manifest_diff
from releases.evaluation.standard_changes import classify_standard_change
from releases.evidence.current_reports import CurrentReports, group_by_version
from releases.gates import Gate, GateContext, GateOutcome, evaluate_on_reports
from releases.gates.references import reads_variable
from releases.history import VersionOutcomes
from releases.models import (
    ChangeRequest,
    Contributor,
    Evidence,
    GateResult,
    ReleaseItem,
)
from releases.models.evidence import is_about_content
from releases.policy.baselines.effective import (
    EffectivePolicy,
    get_effective_policy,
    get_evaluated_policy,
)
from releases.policy.document import ApprovalRule, Policy, StandardChangeRules, UnknownAuthorsAction
from releases.policy.quorum import QuorumRule, check_quorum_feasibility
from releases.policy.standard_change_result import StandardChangeResult
from releases.states import FINAL_STATES, GateVerdict

REPLAY_WINDOW: Final = timedelta(days=90)
MAX_REPLAYED_REQUESTS: Final = 5000
"""A replay covers at most this many of the newest requests."""
BATCH_SIZE: Final = 500
_ITEM_FIELDS: Final = (
    "artifact_version__file_name",
    "release_id", "source_id", "artifact_version__version", "artifact_version__digest",
    "artifact_version__artifact__name", "artifact_version__artifact__kind",
    "artifact_version__artifact__project_id", "artifact_version__platform_digests",
    "artifact_version__uri", "artifact_version__artifact__registry_name",
    "artifact_version__artifact__registry_names",
)  # fmt: skip
_RESULT_FIELDS: Final = ("change_request_id", "item_id", "name", "outcome", "detail")
_REPORT_FIELDS: Final = (
    "artifact_version_id", "release_id", "kind", "name", "named_by", "file_name", "outcome", "summary",
    "facts", "remainder", "valid_until", "added_at", "signatures", "spans_labels",
    "confirmation_ids",
)  # fmt: skip


@dataclass(frozen=True)
class ReplayedRequest:
    """A change request whose result would have been different."""

    number: int
    release: str
    requested_by: str
    why: str


@dataclass
class RuleUsage:
    """How often an approval rule would have applied, and how often it did."""

    rule: ApprovalRule
    asked: int = 0
    asked_then: int = 0


@dataclass
class PolicyReplayResult:
    """The result of a replay.

    Attributes:
        blocked: passed their gates, but would have been blocked.
        freed: were blocked, but would have passed.
        unsignable: would have too few eligible approvers with today's roles.
        open: cannot be determined after the fact.
    """

    total: int = 0
    blocked: list[ReplayedRequest] = field(default_factory=list)
    freed: list[ReplayedRequest] = field(default_factory=list)
    unsignable: list[ReplayedRequest] = field(default_factory=list)
    open: list[ReplayedRequest] = field(default_factory=list)
    standard: int = 0
    """How many would have been standard changes."""
    rules: dict[str, RuleUsage] = field(default_factory=dict)
    has_more: bool = False


def replay_policy(
    policy: Policy, environment: Environment, *, since: datetime | None = None
) -> PolicyReplayResult:
    """Replay the environment's requests (default: the last 90 days) as if this were its own policy.

    The active baselines apply as well.
    """
    effective = replace(get_effective_policy(environment), own=policy)
    return replay_effective_policy(effective, environment, since=since)


def replay_effective_policy(
    effective: EffectivePolicy, environment: Environment, *, since: datetime | None = None
) -> PolicyReplayResult:
    """Evaluate the environment's past change requests against these policies; some queries per 500."""
    policy = effective.policy
    if policy is None:
        return PolicyReplayResult()
    start_time = since or timezone.now() - REPLAY_WINDOW
    queryset = ChangeRequest.objects.filter(environment=environment, requested_at__gte=start_time)
    numbers = list(
        queryset.order_by("-number").values_list("number", flat=True)[: MAX_REPLAYED_REQUESTS + 1]
    )
    replay_result = PolicyReplayResult(has_more=len(numbers) > MAX_REPLAYED_REQUESTS)
    replayer = _Replayer(effective, policy, environment)
    for start in range(0, min(len(numbers), MAX_REPLAYED_REQUESTS), BATCH_SIZE):
        batch = numbers[start : start + BATCH_SIZE]
        past = _History.of(batch[: MAX_REPLAYED_REQUESTS - start], policy, environment)
        for request in past.requests:
            replayer.judge(request, past, replay_result)
    return replay_result


@dataclass(frozen=True)
class _History:
    """The historical data for a batch of change requests."""

    requests: Sequence[ChangeRequest]
    items: Mapping[int, Sequence[ReleaseItem]]
    reports: Mapping[tuple[str, int, str], Sequence[Evidence]]
    results: Mapping[int, Sequence[GateResult]]
    contributors: Mapping[int, AbstractSet[int]]
    verified: Mapping[tuple[str, str], datetime]
    """(content digest, environment) → when it was first verified there."""
    outcomes: VersionOutcomes
    tiers: Mapping[int, str]
    """Today's model risk tiers by version ID, if the policy depends on them."""

    @classmethod
    def of(cls, numbers: Sequence[int], policy: Policy, environment: Environment) -> "_History":
        """Load the data in a constant number of queries."""
        requests = list(
            ChangeRequest.objects.filter(pk__in=numbers)
            .select_related("release__base", "requested_by")
            .annotate(stated_baselines=F("statement__document__baselines"))
            .only(
                "number", "kind", "state", "state_since", "requested_at", "policy_version_id", "rules",
                "running", "dry_run", "environment_id", "deployed_at", "helm_values_id",
                "release__version", "release__content_digest", "release__restores",
                "release__base__content_digest",
                "requested_by__username", "requested_by__full_name",
                "requested_by__first_name", "requested_by__last_name",
            )
        )  # fmt: skip
        releases = {request.release_id for request in requests}
        items: dict[int, list[ReleaseItem]] = defaultdict(list)
        of_release = ReleaseItem.objects.filter(release__in=releases)
        for item in of_release.select_related("artifact_version__artifact").only(*_ITEM_FIELDS):
            items[item.release_id].append(item)
            releases.add(item.source_id or item.release_id)
        versions = {
            release_item.artifact_version_id
            for release_items in items.values()
            for release_item in release_items
        }
        kinds = {gate.evidence for gate in policy.gates if gate.evidence}
        results: dict[int, list[GateResult]] = defaultdict(list)
        for result in GateResult.objects.filter(change_request__in=numbers).only(*_RESULT_FIELDS):
            results[result.change_request_id].append(result)
        makers: dict[int, set[int]] = defaultdict(set)
        contributors = Contributor.objects.filter(change_request__in=numbers)
        if policy.cross_review:
            contributors = contributors.filter(may_approve=False)
        for number, person in contributors.values_list("change_request", "person"):
            makers[number].add(person)
        digests = {(row.release.base or row.release).content_digest for row in requests}
        loaded = [item.artifact_version for item in chain(*items.values())]
        return cls(
            requests,
            items,
            _load_reports(versions, releases, kinds),
            results,
            makers,
            _load_verification_times(environment, policy, digests),
            VersionOutcomes(environment.pk, loaded),
            find_risk_tiers(loaded) if policy.reads_model_tiers else {},
        )


def _load_reports(
    versions: AbstractSet[int], releases: AbstractSet[int], kinds: AbstractSet[str]
) -> Mapping[tuple[str, int, str], Sequence[Evidence]]:
    by_subject: dict[tuple[str, int, str], list[Evidence]] = defaultdict(list)
    if not kinds:
        return by_subject
    condition = Q(is_about_content(versions)) | Q(release__in=releases)
    rows = Evidence.objects.with_labels().filter(condition, kind__in=kinds).only(*_REPORT_FIELDS)
    rows = rows.without_monitoring().annotate(
        replaced_at=F("replaced_by__added_at"), is_from_person=Q(added_by__kind=UserKind.PERSON)
    )
    for (version, kind), reports in group_by_version(rows.order_by("pk")).items():
        for row in reports:
            key = ("version", version) if version else ("release", row.release_id or 0)
            by_subject[*key, kind].append(row)
    return by_subject


def _load_verification_times(
    environment: Environment, policy: Policy, digests: AbstractSet[str]
) -> Mapping[tuple[str, str], datetime]:
    environment_names = [
        name for requires in policy.promotion_requirements for name in requires.verified_in
    ]
    if not environment_names:
        return {}
    content = Coalesce("release__base__content_digest", "release__content_digest")
    ended = ChangeRequest.objects.annotate(content=content).filter(
        project=environment.project_id,
        environment__in=Environment.objects.with_names(environment_names),
        content__in=digests,
        deployed_at__isnull=False,
    )
    rows = ended.order_by("-deployed_at").values_list(
        "content", "environment__name", "environment__former_names", "deployed_at"
    )
    return {
        (digest, name): at for digest, today, former, at in rows if at for name in (today, *former)
    }


class _Replayer:
    """Replays change requests against one policy in one environment."""

    def __init__(
        self, effective: EffectivePolicy, policy: Policy, environment: Environment
    ) -> None:
        self.effective = effective
        self.policy = policy
        self.environment = environment
        self.now = timezone.now()
        self._holders: dict[tuple[ApprovalRule, ...], Mapping[str, frozenset[int]]] = {}
        self._gates_then: dict[tuple[int | None, str], Mapping[str, Any]] = {}
        self._signable: dict[Any, str] = {}

    def judge(
        self, request: ChangeRequest, past: _History, replay_result: PolicyReplayResult
    ) -> None:
        """Evaluate the request and add it to the matching category of the result."""
        results = past.results.get(request.pk, ())
        if not results:
            return  # it was withdrawn before its first evaluation, or had no policy
        replay_result.total += 1
        passed = all(GateVerdict(result.outcome).is_passing for result in results)
        verdicts = list(self._evaluate_gates(request, past, results))
        failures = [message for outcome, message in verdicts if outcome and not outcome.is_passing]
        undetermined = [message for outcome, message in verdicts if outcome is None]
        if failures:
            replay_result.blocked += (
                [_build_replayed_request(request, " ".join(failures))] if passed else []
            )
        elif undetermined:
            replay_result.open.append(_build_replayed_request(request, " ".join(undetermined)))
        else:
            replay_result.freed += (
                []
                if passed
                else [_build_replayed_request(request, _describe_original_blockers(results))]
            )
            clean = all(outcome == GateVerdict.PASS for outcome, _ in verdicts)
            effective = self.effective
            if past.tiers:
                items = past.items[request.release_id]
                effective = effective.for_model_tiers(
                    {past.tiers[item.artifact_version_id] for item in items}
                )
            policy, standard = (effective.policy or self.policy).for_change_kind(request.kind), None
            if clean and request.running is not None:
                policy, standard = effective.apply_standard_changes(
                    policy,
                    request.kind,
                    lambda section: self._classify_standard(section, request, past),
                )
            if standard and standard.is_standard:
                replay_result.standard += 1
            else:
                self._count_approvals(request, policy, past, replay_result)

    def _classify_standard(
        self, section: StandardChangeRules, request: ChangeRequest, past: _History
    ) -> StandardChangeResult:
        """Classify the request against the versions that were live at its last evaluation."""
        request.project = self.environment.project
        steps = []
        for item in past.items[request.release_id]:
            to = item.artifact_version
            deployed = [
                entry for entry in request.running or () if entry["artifact"] == to.artifact.name
            ]
            steps.append(
                VersionChange(to, tuple(_rebuild_deployed_version(entry, to) for entry in deployed))
            )
        passed = [
            GateFinding(gate.name, item, GateOutcome(GateVerdict.PASS, ""), None)
            for gate in self.policy.gates
            if gate.name in section.checked_by
            for item, data in build_gate_items(self.policy, past.items[request.release_id])
            if gate.applies_to.includes(data)
        ]
        return classify_standard_change(section, request, steps, passed, past.outcomes)

    def _count_approvals(
        self,
        request: ChangeRequest,
        policy: Policy,
        past: _History,
        replay_result: PolicyReplayResult,
    ) -> None:
        asked_then = {rule["name"] for rule in request.rules}
        for rule in policy.approvals:
            asked_rule = replay_result.rules.setdefault(rule.name, RuleUsage(rule))
            asked_rule.asked += 1
            asked_rule.asked_then += rule.name in asked_then
        if sentence := self._check_enough_approvers(
            policy, past.contributors.get(request.pk, set())
        ):
            replay_result.unsignable.append(_build_replayed_request(request, sentence))

    def _check_enough_approvers(self, policy: Policy, makers: AbstractSet[int]) -> str:
        key = policy.approvals
        if key not in self._holders:
            self._holders[key] = find_rule_members(self.environment, policy.approvals).holders
        holders = self._holders[key]
        excluded = frozenset(makers & frozenset[int]().union(*holders.values()))
        if (key, excluded) not in self._signable:
            rules = [
                QuorumRule(rule.name, rule.required, holders[rule.name] - excluded)
                for rule in policy.approvals
            ]
            self._signable[key, excluded] = check_quorum_feasibility(rules).message
        return self._signable[key, excluded]

    def _evaluate_gates(
        self, request: ChangeRequest, past: _History, results: Sequence[GateResult]
    ) -> Iterator[tuple[GateVerdict | None, str]]:
        at = request.state_since if request.state in FINAL_STATES else self.now
        waived = {result.name for result in results if result.outcome == GateVerdict.WAIVED}
        pairs = build_gate_items(self.policy, past.items[request.release_id])
        context = GateContext(
            project=self.environment.project.slug,
            release_version=request.release.version,
            environment=self.environment.name,
            tier=self.environment.tier,
        )
        for gate in self.policy.gates:
            if gate.name in waived:
                continue
            for item, own_item in pairs:
                if not gate.applies_to.includes(own_item):
                    continue
                gate_item = context.release_item if gate.per_release else own_item
                if _has_no_input_history(gate) or self._reads_registry(gate, item):
                    yield self._reuse_stored_result(gate, request, item, results)
                    continue
                if reads_manifest_diff(gate) and (diff := request.dry_run.get("diff")):
                    outcome = evaluate_on_diff(gate, gate_item, diff, context, at)
                    yield outcome.outcome, outcome.message
                    continue
                reports = CurrentReports(_get_reports_at(past, gate, item, at))
                outcome = evaluate_on_reports(
                    gate, gate_item, reports.gate_inputs, context, at, missing=reports.missing
                )
                manual = [row for row in reports.rows if row.is_from_person or not row.is_confirmed]  # type: ignore[attr-defined]  # annotated
                if gate.require_ci and manual:
                    outcome = block_manual_evidence(outcome, gate_item, manual)
                yield outcome.outcome, outcome.message
        yield from self._check_prior_verification(request, past, at, waived)
        yield self._check_authors(results)

    def _reads_registry(self, gate: Gate, item: ReleaseItem) -> bool:
        is_model = item.artifact_version.artifact.kind == ArtifactKind.MODEL
        return (
            gate.reads_model_metrics
            and is_model
            and item.artifact_version_id in self._imported_models
        )

    @cached_property
    def _imported_models(self) -> set[int]:
        rows = ModelVersion.objects.filter(model__registry__project=self.environment.project_id)
        return set(rows.values_list("artifact_version", flat=True))

    def _reuse_stored_result(
        self,
        gate: Gate,
        request: ChangeRequest,
        item: ReleaseItem,
        results: Sequence[GateResult],
    ) -> tuple[GateVerdict | None, str]:
        key = (request.policy_version_id, str(request.stated_baselines))  # type: ignore[attr-defined]  # annotated
        if key not in self._gates_then:
            then = get_evaluated_policy(request)
            self._gates_then[key] = {gate.name: gate for gate in then.gates} if then else {}
        if self._gates_then[key].get(gate.name) == gate:
            for result in results:
                if result.name == gate.name and result.item_id == item.pk:
                    return GateVerdict(result.outcome), result.detail
        return None, f"The result of {gate.title or gate.name} cannot be determined after the fact."

    def _check_prior_verification(
        self, request: ChangeRequest, past: _History, at: datetime, waived: AbstractSet[str]
    ) -> Iterator[tuple[GateVerdict | None, str]]:
        release = request.release.base or request.release
        for requires in self.policy.promotion_requirements:
            if release.restores_id and requires.verified_in:
                yield (
                    None,
                    "The prerequisites of a composed rollback cannot be determined after the fact.",
                )
                return
            soak = timedelta(hours=requires.soak_hours or 0)
            for name in requires.verified_in:
                since = past.verified.get((release.content_digest, name))
                is_early = since is None or since + soak > at
                if is_early and requires.gate_name(name) not in waived:
                    suffix = " for long enough" if since is not None and since <= at else ""
                    yield GateVerdict.INCONCLUSIVE, f"The release had not run in {name}{suffix}."

    def _check_authors(self, results: Sequence[GateResult]) -> tuple[GateVerdict, str]:
        stored = next((result for result in results if result.name == KNOWN_AUTHORS_GATE), None)
        if stored is None or stored.outcome == GateVerdict.PASS:
            return GateVerdict.PASS, ""
        allowed = self.policy.unknown_authors is not UnknownAuthorsAction.BLOCK
        return GateVerdict.WARN if allowed else GateVerdict.FAIL, "An author is unknown."


def _rebuild_deployed_version(recorded: Mapping[str, Any], to: ArtifactVersion) -> DeployedVersion:
    """Rebuild a deployed version from its record. The registration order is inferred from the labels."""
    version = ArtifactVersion(
        pk=to.pk + 1 if recorded["is_newer"] or recorded.get("is_assumed_newer") else 0,
        artifact=to.artifact,
        version=recorded["version"],
        digest=recorded["digest"],
    )
    return DeployedVersion(
        environment_id=0,
        version=version,
        release="",
        number=recorded["change_request"],
        since=None,
        is_certain=recorded["is_certain"],
    )


def _describe_original_blockers(results: Sequence[GateResult]) -> str:
    blocking = [result.detail for result in results if not GateVerdict(result.outcome).is_passing]
    return f"Originally blocked by: {' '.join(blocking)}"


def _has_no_input_history(gate: Gate) -> bool:
    reads_reviews = bool(gate.expression) and any(
        reads_variable(gate.expression, name) for name in ("card", "validation")
    )
    return bool(gate.compare or gate.reproducibility or gate.code_review or reads_reviews)


def _get_reports_at(past: _History, gate: Gate, item: ReleaseItem, at: datetime) -> list[Evidence]:
    if not gate.evidence:
        return []
    rows = [
        *past.reports.get(("release", item.source_id or 0, gate.evidence), ()),
        *past.reports.get(("release", item.release_id, gate.evidence), ()),
        *past.reports.get(("version", item.artifact_version_id, gate.evidence), ()),
    ]
    return [
        row
        for row in rows
        if row.release_id or not gate.per_release
        if row.added_at <= at and (row.replaced_at is None or row.replaced_at > at)  # type: ignore[attr-defined]  # annotated
    ]


def _build_replayed_request(request: ChangeRequest, why: str) -> ReplayedRequest:
    requester = request.requested_by.display_name
    return ReplayedRequest(request.number, request.release.version, requester, why)
