"""The time to record every environment's history of states, as `migrate` does after an upgrade."""

import time
from collections.abc import Iterator

from benchmarks.context import BenchmarkContext
from benchmarks.machine import DATABASE
from benchmarks.report import Row
from deployments.models import Deployment
from releases.models import ChangeRequest, EnvironmentState
from releases.state_history.catch_up import catch_up_all

_FORGET_HISTORY_SQL = """
SET session_replication_role = replica;
UPDATE releases_changerequest SET restores_id = NULL WHERE restores_id IS NOT NULL;
DELETE FROM releases_stateitem;
DELETE FROM releases_environmentstate;
"""


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Compare it with only reading the deployments and their requests."""
    with context.machine.postgres.superuser(DATABASE) as superuser:
        superuser.execute(_FORGET_HISTORY_SQL)
        superuser.execute("VACUUM releases_stateitem, releases_environmentstate")
    started_at = time.perf_counter()
    count = sum(1 for _ in Deployment.objects.select_related("change_request").iterator())
    read_at = time.perf_counter()
    catch_up_all()
    seconds, baseline = time.perf_counter() - read_at, read_at - started_at
    assert EnvironmentState.objects.exclude(deployment_id=None).count() == count
    yield Row(
        f"backfill {count:,} deployments of {ChangeRequest.objects.count():,} requests / reading them",
        f"{baseline:.1f} s", f"{seconds:.1f} s", seconds / baseline,
    )  # fmt: skip
