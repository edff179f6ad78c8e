"""How fast a draft policy is replayed against past change requests."""

from collections.abc import Iterator
from datetime import timedelta
from time import perf_counter

from django.db.models import Count
from django.utils import timezone

from benchmarks.context import BenchmarkContext
from benchmarks.report import Row
from catalog.models import Environment
from releases.policy.document import Policy
from releases.simulation.policy_replay import replay_policy

_GOAL_PER_SECOND = 500
_DRAFT = {
    "schema": "gatehouse.policy/v1",
    "gates": [
        {"name": "tests", "evidence": "junit", "expression": "evidence.tests > 0"},
        {"name": "findings", "evidence": "sarif", "expression": "evidence.critical == 0"},
    ],
    "approvals": [{"name": "security", "roles": ["security"], "required": 1}],
}


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Replay the full history of the environment with the most requests."""
    busiest = Environment.objects.annotate(total=Count("change_requests")).order_by("-total")
    environment = busiest.select_related("project")[0]
    since, policy = timezone.now() - timedelta(days=3650), Policy.from_document(_DRAFT)
    rates = []
    for _ in range(context.rounds):
        started_at = perf_counter()
        result = replay_policy(policy, environment, since=since)
        rates.append(result.total / (perf_counter() - started_at))
    best = max(rates)
    yield Row(
        "requests replayed against a draft policy, per second", f"{_GOAL_PER_SECOND}/s", f"{best:,.0f}/s",
        best / _GOAL_PER_SECOND, at_least=1,
    )  # fmt: skip
