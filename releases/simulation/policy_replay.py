"""Replay recent change requests against a policy, to show what it would have decided. Read-only.

Each request is evaluated on the data of its last evaluation: the reports that were current, the
prior deployments and the contributors. Role memberships are today's. Gates whose inputs have no
history (comparisons, model cards) reuse the stored result if the gate is identical. Otherwise, a
metric gate reads today's values, and the others are reported as undetermined.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import cache, cached_property, partial
from typing import Final

from django.utils import timezone

from catalog.models import ArtifactKind, Environment
from models_registry.models import ModelVersion
from releases.approvals.eligibility import find_rule_members
from releases.context.gate_inputs import has_input_history, reads_card
from releases.evaluation.gate_summary import is_exempt_result
from releases.gates import Gate, GateOutcome
from releases.models import (
    ChangeKind,
    ChangeRequest,
    ReleaseItem,
)
from releases.policy.baselines.effective import (
    EffectivePolicy,
    get_effective_policy,
    get_evaluated_policy,
)
from releases.policy.document import ApprovalRule, Policy, UnknownAuthorsAction
from releases.policy.review import ReviewProgress
from releases.rules.approvals.selection import select_approval_rules
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE, GateFinding
from releases.rules.gates.imported_content import exempt_imported_content
from releases.rules.gates.prior_verification import check_prior_verification
from releases.rules.gates.single_gate import evaluate_on_items
from releases.simulation.past_comparisons import PastComparisons
from releases.simulation.past_contexts import PastChange, load_past_changes
from releases.states import GateVerdict

REPLAY_WINDOW: Final = timedelta(days=90)
MAX_REPLAYED_REQUESTS: Final = 5000
"""A replay covers at most this many of the newest requests."""
BATCH_SIZE: Final = 500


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
    policy: Policy,
    environment: Environment,
    *,
    since: datetime | None = None,
    limit: int = MAX_REPLAYED_REQUESTS,
) -> PolicyReplayResult:
    """Replay the environment's requests (default: the last 90 days) as if this were its own policy.

    The active baselines apply as well.
    """
    effective = replace(get_effective_policy(environment), own=policy)
    return replay_effective_policy(effective, environment, since=since, limit=limit)


def replay_effective_policy(
    effective: EffectivePolicy,
    environment: Environment,
    *,
    since: datetime | None = None,
    limit: int = MAX_REPLAYED_REQUESTS,
) -> PolicyReplayResult:
    """Evaluate the environment's past change requests against these policies; some queries per 500."""
    policy = effective.policy
    if policy is None:
        return PolicyReplayResult()
    start_time = since or timezone.now() - REPLAY_WINDOW
    queryset = ChangeRequest.objects.filter(environment=environment, requested_at__gte=start_time)
    numbers = list(queryset.order_by("-number").values_list("number", flat=True)[: limit + 1])
    replay_result = PolicyReplayResult(has_more=len(numbers) > limit)
    replayer, numbers = _Replayer(environment, replay_result), numbers[:limit]
    for start in range(0, len(numbers), BATCH_SIZE):
        batch = list(
            load_past_changes(numbers[start : start + BATCH_SIZE], effective, policy, environment)
        )
        comparisons = PastComparisons([past.context for past in batch])
        for past in batch:
            replayer.add(past, past.context.policy or policy, comparisons)
    return replay_result


class _Replayer:
    """Runs the rules on past requests, and compares the results with the stored ones."""

    def __init__(self, environment: Environment, result: PolicyReplayResult) -> None:
        self._environment, self._result = environment, result
        self._gates_then: dict[tuple[int | None, str], Sequence[Gate]] = {}
        self._find_members = cache(partial(find_rule_members, environment))
        self._find_shortage = cache(self._check_enough_approvers)

    def add(self, past: PastChange, policy: Policy, comparisons: PastComparisons) -> None:
        result, request = self._result, past.context.change_request
        result.total += 1
        blockers = [row.detail for row in past.results if not GateVerdict(row.outcome).is_passing]
        findings, undetermined = self._evaluate_gates(past, policy, comparisons)
        if failures := [row.outcome.description for row in findings if not row.is_passing]:
            if not blockers:
                _list(request, result.blocked, failures)
            return
        if undetermined:
            _list(
                request,
                result.open,
                (f"{name} cannot be determined after the fact." for name in undetermined),
            )
            return
        if blockers:
            _list(request, result.freed, ["Originally blocked by:", *blockers])
        if request.running is not None:
            policy, standard = select_approval_rules(past.context, policy, findings, ())
            result.standard += bool(standard and standard.is_standard)
        asked_then = {rule["name"] for rule in request.rules}
        for rule in policy.approvals:
            usage = result.rules.setdefault(rule.name, RuleUsage(rule))
            usage.asked += 1
            usage.asked_then += rule.name in asked_then
        if shortage := policy.approvals and self._find_shortage(
            policy.approvals, past.contributors
        ):
            _list(request, result.unsignable, [shortage])

    def _check_enough_approvers(
        self, rules: Sequence[ApprovalRule], contributors: frozenset[int]
    ) -> str:
        review = ReviewProgress(self._find_members(rules).quorum_rules(rules))
        return review.check_feasibility(contributors).message

    def _evaluate_gates(
        self, past: PastChange, policy: Policy, comparisons: PastComparisons
    ) -> tuple[list[GateFinding], list[str]]:
        """Return the findings of the gates that were not waived, and what cannot be evaluated."""
        context, undetermined = past.context, []
        findings: list[GateFinding] = []
        waived = {row.name for row in past.results if row.outcome == GateVerdict.WAIVED}
        for gate in (gate for gate in policy.gates if gate.name not in waived):
            pairs = []
            for item, data in context.gates.items:
                if not gate.applies_to.includes(data) or self._has_history(gate, item):
                    pairs.append((item, data))
                elif finding := (
                    self._reuse_stored_result(past, gate, item)
                    or comparisons.evaluate(context, gate, item, data)
                ):
                    findings.append(finding)
                else:
                    undetermined.append(f"The result of {gate.title or gate.name}")
            findings += evaluate_on_items(gate, pairs, context.gates.inputs)
        if context.release.restores_id and context.gates.required_environments:
            undetermined.append("The prerequisites of a composed rollback")
        else:
            findings += (
                row for row in check_prior_verification(context, policy) if row.gate not in waived
            )
        is_rollback = context.kind == ChangeKind.ROLLBACK
        findings = exempt_imported_content(context, policy, findings, is_rollback=is_rollback)
        exempt = self._find_incident_exemptions(past, policy)
        findings = [row for row in findings if row.is_passing or row.gate not in exempt]
        return [*findings, *_check_authors(past, policy)], undetermined

    def _find_incident_exemptions(self, past: PastChange, policy: Policy) -> Collection[str]:
        """Return the gates that would not have blocked this emergency change or rollback.

        A rollback's exemptions rest on the environment's history, so keep those that it had.
        """
        if past.context.kind == ChangeKind.EMERGENCY:
            return past.context.effective.skippable_prerequisites
        if past.context.kind != ChangeKind.ROLLBACK:
            return ()
        gates_then = self._get_gates_then(past.context.change_request)
        unchanged = {gate.name for gate in policy.gates if gate in gates_then}
        evaluated = {row.name for row in past.results}
        failed = {row.name for row in past.results if not GateVerdict(row.outcome).is_passing}
        return (evaluated - failed) & (unchanged | policy.promotion_gate_names)

    def _has_history(self, gate: Gate, item: ReleaseItem) -> bool:
        version = item.artifact_version
        reads_metrics = gate.reads_model_metrics and version.artifact.kind == ArtifactKind.MODEL
        reads_registry = reads_metrics and version.pk in self._imported_models
        return has_input_history(gate) and not reads_card(gate) and not reads_registry

    @cached_property
    def _imported_models(self) -> set[int]:
        rows = ModelVersion.objects.filter(model__registry__project=self._environment.project_id)
        return set(rows.values_list("artifact_version", flat=True))

    def _reuse_stored_result(
        self, past: PastChange, gate: Gate, item: ReleaseItem
    ) -> GateFinding | None:
        if gate not in self._get_gates_then(past.context.change_request):
            return None
        for row in past.results:
            if (row.name, row.item_id) == (gate.name, item.pk):
                return GateFinding(
                    gate.name, item, GateOutcome(GateVerdict(row.outcome), row.detail), None
                )
        return None

    def _get_gates_then(self, request: ChangeRequest) -> Sequence[Gate]:
        key = (request.policy_version_id, str(vars(request)["stated_baselines"]))
        if key not in self._gates_then:
            then = get_evaluated_policy(request)
            self._gates_then[key] = then.gates if then else ()
        return self._gates_then[key]


def _check_authors(past: PastChange, policy: Policy) -> Iterator[GateFinding]:
    """Authors are not matched again, so only the stored verdict shows that one was unknown."""
    if any(
        row.name == KNOWN_AUTHORS_GATE
        and row.outcome != GateVerdict.PASS
        and not is_exempt_result(row)
        for row in past.results
    ):
        blocks = policy.unknown_authors is UnknownAuthorsAction.BLOCK
        outcome = GateOutcome(
            GateVerdict.FAIL if blocks else GateVerdict.WARN, "An author is unknown."
        )
        yield GateFinding(KNOWN_AUTHORS_GATE, None, outcome, None)


def _list(request: ChangeRequest, category: list[ReplayedRequest], messages: Iterable[str]) -> None:
    requester, why = request.requested_by.display_name, " ".join(messages)
    category.append(ReplayedRequest(request.number, request.release.version, requester, why))
