"""The cost of evaluating 30 gates on 20 release items."""

import time
from collections.abc import Iterator
from statistics import median
from typing import Final

from django.utils import timezone

from benchmarks.context import BenchmarkContext
from benchmarks.report import Row
from releases.context.change import ChangeContext
from releases.policy.document import Policy
from releases.rules.gates.policy_gates import evaluate_policy_gates
from tests.portal.pages.sample_project import POLICY, World

_GATES: Final = 30
_ITEMS: Final = 20
_GOAL_MS: Final = 20


def measure(_context: BenchmarkContext) -> Iterator[Row]:
    """Give each gate its own expression, which reads the report of every item."""
    world = World.make("many-gates")
    request = world.request(world.release(*(world.version(f"part-{n}") for n in range(_ITEMS))))
    gates = [
        {"name": f"gate-{n}", "evidence": "junit", "expression": f"evidence.failed <= {n}"}
        for n in range(_GATES)
    ]
    policy = Policy.from_document({**POLICY, "gates": gates})
    items = list(request.release.items.select_related("artifact_version__artifact"))
    durations = []
    for _ in range(21):
        context = ChangeContext.for_recheck(request, policy, items, at=timezone.now())
        started_at = time.process_time()
        evaluate_policy_gates(context)
        durations.append((time.process_time() - started_at) * 1000)
    label, duration = f"{_GATES} gates over {_ITEMS} items: CPU time / goal", median(durations)
    yield Row(label, f"{_GOAL_MS} ms", f"{duration:.1f} ms", duration / _GOAL_MS, at_most=1)
