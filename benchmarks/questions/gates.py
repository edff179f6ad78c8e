"""What it costs to ask thirty gates about twenty items."""

import time
from collections.abc import Iterator
from statistics import median
from typing import Final

from django.utils import timezone

from benchmarks.report import Row
from benchmarks.setting import Setting
from releases.authorship import Authors
from releases.findings import findings_of
from releases.policy_document import Policy
from tests.pages.world import POLICY, World

_GATES: Final = 30
_ITEMS: Final = 20
_GOAL: Final = 20


def measure(_setting: Setting) -> Iterator[Row]:
    """Every gate has a rule of its own and reads the report of every item."""
    world = World.make("many-gates")
    request = world.request(world.release(*(world.version(f"part-{n}") for n in range(_ITEMS))))
    gates = [
        {"name": f"gate-{n}", "evidence": "junit", "expression": f"evidence.failed <= {n}"}
        for n in range(_GATES)
    ]
    policy = Policy.from_document({**POLICY, "gates": gates})
    items = list(request.release.items.select_related("artifact_version__artifact"))
    spent = []
    for _ in range(21):
        began = time.process_time()
        findings_of(request, policy, items, Authors({}, ()), timezone.now())
        spent.append((time.process_time() - began) * 1000)
    what, took = f"{_GATES} gates over {_ITEMS} items: processor time / goal", median(spent)
    yield Row(what, f"{_GOAL} ms", f"{took:.1f} ms", took / _GOAL, at_most=1)
