"""Re-evaluate the evidence gates of deployed versions.

The gates come from the policy that the change request was evaluated with, so a stricter policy
raises no findings about existing deployments. Expired evidence does not either: only a definite
failure counts.
"""

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime

from catalog.models import Environment
from deployments.live_state.deployed_versions import get_deployed_state
from models_registry.models import Finding
from releases.context.change import ChangeContext
from releases.gates.violations import fingerprint
from releases.models import ChangeRequest
from releases.policy.baselines.effective import get_evaluated_policy
from releases.rules.gates.policy_gates import evaluate_policy_gates
from releases.rules.gates.waivers import apply_waivers
from releases.states import GateVerdict

_NUMBER = re.compile(r"\d+(?:\.\d+)?")


@dataclass(frozen=True)
class FailingGate:
    """A gate that a deployed version no longer passes."""

    gate: str
    title: str
    version: str
    number: int
    """The change request that deployed the version."""
    message: str
    violations: str
    """A fingerprint of what the gate found."""
    was_waived: bool
    has_failed: bool
    """Whether the gate failed. An inconclusive result neither opens nor resolves a finding."""
    last_report_at: datetime | None

    def has_changed_since(self, finding: Finding) -> bool:
        """Return whether the result differs from the one that opened the finding.

        An upgrade may reword the message. That alone must not end a risk acceptance, so a different message
        counts only if the gate found something else or there is a newer report.
        """
        stored = str(finding.facts.get("says", ""))
        if stored == self.message:
            return False
        has_new_report = self.last_report_at is not None and self.last_report_at >= finding.found_at
        if "violations" in finding.facts:
            return has_new_report or finding.facts["violations"] != self.violations
        # Findings from 0.6.0 and earlier have only their message.
        return has_new_report or set(_NUMBER.findall(stored)) != set(_NUMBER.findall(self.message))

    @property
    def location(self) -> str:
        """The key that identifies the finding within its environment."""
        return f"{self.version}: {self.gate}"[:200]

    @property
    def description(self) -> str:
        """The finding's message."""
        cause = " now that its waiver has expired" if self.was_waived else ""
        return f"{self.version} (CR-{self.number}) no longer passes “{self.title}”{cause}: {self.message}"


def find_failing_gates(environment: Environment, at: datetime) -> Iterator[FailingGate]:
    """Yield the gates that the environment's deployed versions no longer pass."""
    running: dict[int, set[int]] = defaultdict(set)
    for version in get_deployed_state(environment.pk).by_artifact.values():
        running[version.number].add(version.version_id)
    requests = ChangeRequest.objects.filter(number__in=running).select_related(
        "project", "environment", "release", "policy_version", "statement", "requested_by"
    )
    for request in requests.order_by("number"):
        yield from _recheck_request(request, running[request.number], at)


def _recheck_request(
    request: ChangeRequest, versions: set[int], at: datetime
) -> Iterator[FailingGate]:
    policy = get_evaluated_policy(request)
    if policy is None:
        return
    gates = [gate for gate in policy.gates if gate.evidence and not gate.compare]
    rows = request.release.items.filter(artifact_version__in=versions)
    items = list(rows.select_related("artifact_version__artifact").order_by("id"))
    policy = replace(policy, gates=tuple(gates))
    context = ChangeContext.for_recheck(request, policy, items, at=at)
    results = evaluate_policy_gates(context)
    previous_outcomes = {
        (stored.name, stored.item_id): stored.outcome for stored in request.gate_results.all()
    }
    titles = {gate.name: gate.title or gate.name for gate in gates}
    for result in apply_waivers(context, results, context.people.involvement):
        if not result.is_passing and result.item is not None and result.evidence is not None:
            previous = previous_outcomes.get((result.gate, result.item.pk))
            if request.report_only and previous == GateVerdict.FAIL:
                continue  # it never passed, and the request records that
            yield FailingGate(
                gate=result.gate,
                title=titles[result.gate],
                version=result.item.artifact_version.reference,
                number=request.number,
                message=result.outcome.message,
                violations=fingerprint(sorted(map(str, result.violations.items()))),
                was_waived=previous == GateVerdict.WAIVED and not result.exceeds_waiver,
                has_failed=result.outcome.outcome == GateVerdict.FAIL,
                last_report_at=max((report.added_at for report in result.sources), default=None),
            )
