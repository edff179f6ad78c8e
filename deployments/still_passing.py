"""Ask the gates that let something through whether they would do it again.

They are asked as they stood in the policy of that change request: a stricter policy is for what comes, and
makes no alarm about what is there. A report that got old says nothing new either; only a plain no counts.
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial

from catalog.models import Environment
from deployments.running import runs_in
from releases.authorship import Authors
from releases.baselines.effective import evaluated_policy
from releases.duties.involvement import recorded_involvement
from releases.findings import findings_of, past_findings
from releases.models import ChangeRequest
from releases.outcomes import GateVerdict
from releases.waiving import with_waivers

_NOBODY = Authors({}, ())


@dataclass(frozen=True)
class Closed:
    """A gate that says no about something that runs."""

    gate: str
    title: str
    version: str
    number: int
    """Of the change request that put it there."""
    says: str
    was_waived: bool
    is_no: bool
    """Whether it says no. Else it cannot tell any more, which neither opens a finding nor ends one."""

    @property
    def place(self) -> str:
        """What tells it from the others in its environment."""
        return f"{self.version}: {self.gate}"[:200]

    @property
    def sentence(self) -> str:
        """What is wrong, and what may have changed."""
        since = "since its waiver has ended" if self.was_waived else "any more"
        return (
            f"{self.version} (CR-{self.number}) would not pass “{self.title}” {since}: {self.says}"
        )


def closed_gates(environment: Environment, at: datetime) -> Iterator[Closed]:
    """Yield the gates that do not let through what runs there."""
    running: dict[int, set[int]] = defaultdict(set)
    for each in runs_in(environment.pk).by_artifact.values():
        running[each.number].add(each.version_id)
    requests = ChangeRequest.objects.filter(number__in=running).select_related(
        "project", "environment", "release", "policy_version", "statement"
    )
    for request in requests.order_by("number"):
        yield from _of_request(request, running[request.number], at)


def _of_request(request: ChangeRequest, versions: set[int], at: datetime) -> Iterator[Closed]:
    policy = evaluated_policy(request)
    if policy is None:
        return
    gates = [each for each in policy.gates if each.evidence and not each.compare]
    rows = request.release.items.filter(artifact_version__in=versions)
    items = list(rows.select_related("artifact_version__artifact").order_by("id"))
    policy = replace(policy, gates=tuple(gates))
    involvement = recorded_involvement(request)
    asked = findings_of(request, policy, items, _NOBODY, at, involvement)
    past = partial(past_findings, request, policy, items)
    said_before = {(each.name, each.item_id): each.outcome for each in request.gate_results.all()}
    titles = {each.name: each.title or each.name for each in gates}
    for found in with_waivers(asked, request, involvement, at, past):
        if not found.lets_through and found.item is not None and found.evidence is not None:
            before = said_before.get((found.gate, found.item.pk))
            yield Closed(
                gate=found.gate,
                title=titles[found.gate],
                version=str(found.item.artifact_version),
                number=request.number,
                says=found.outcome.sentence,
                was_waived=before == GateVerdict.WAIVED and not found.exceeds_waiver,
                is_no=found.outcome.outcome == GateVerdict.FAIL,
            )
