"""The cost of checking 1,000 freezes, and of rendering a busy month in the calendar."""

import time
from collections.abc import Callable, Iterator
from datetime import timedelta
from statistics import median

from django.db import connection, transaction
from django.test import Client
from django.utils import timezone

from benchmarks.context import BenchmarkContext
from benchmarks.report import Row
from benchmarks.scenarios.pages import count_queries
from releases.blockers.start_check import check_deployment_start
from releases.models import ChangeRequest

_FREEZES, _CHANGES = 1000, 10_000
_CALLS = 200
_MAX_MILLISECONDS = 5
_MAX_QUERIES = 10

# Half of the freezes recur, and all apply to every environment. The check that rows have audit
# events runs at commit, and this transaction is rolled back.
_FREEZE = """
INSERT INTO releases_period (kind, name, reason, starts_at, ends_at, recurrence, time_zone, over_at,
    project_ids, tiers, environment_names, allows, under_way, created_by_id, created_at, why_lifted)
SELECT 'freeze', 'Freeze ' || n, 'benchmark', begins, begins + interval '30 minutes',
    CASE WHEN n %% 2 = 0 THEN 'FREQ=WEEKLY' ELSE '' END,
    'Europe/Berlin', CASE WHEN n %% 2 = 1 THEN begins + interval '30 minutes' END,
    '{}', '{}', '{}', '{}', 'finish', (SELECT min(id) FROM catalog_user), now(), ''
FROM generate_series(1, %s) n, LATERAL (SELECT now() + (n - %s) * interval '1 hour' AS begins) b
"""
_THIS_MONTH = """
UPDATE releases_changerequest SET deployed_at = date_trunc('month', now()) + (number %% 28) * interval '1 day'
WHERE number IN (SELECT number FROM releases_changerequest WHERE state = 'deployed' ORDER BY number LIMIT %s)
"""


def _median_ms(call: Callable[[], object], times: int) -> float:
    """Return the median duration in milliseconds."""
    durations = []
    for _ in range(times):
        started_at = time.perf_counter()
        call()
        durations.append((time.perf_counter() - started_at) * 1000)
    return median(durations)


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Measure both in this process, inside a transaction that is rolled back."""
    request = ChangeRequest.objects.select_related("environment", "release").first()
    if request is None:
        raise RuntimeError("The dataset has no change requests.")
    client = Client(headers={"host": "localhost"})
    client.cookies["sessionid"] = context.dataset.sessions["sofia"]
    at = timezone.now() + timedelta(minutes=1)
    with transaction.atomic():
        without_freezes = _median_ms(lambda: check_deployment_start(request, at=at), _CALLS)
        for label, hours_back in (("in the future", 0), ("already started", _FREEZES)):
            with connection.cursor() as cursor:
                cursor.execute("UPDATE releases_period SET lifted_at = now()")
                cursor.execute(_FREEZE, [_FREEZES, hours_back])
                cursor.execute("ANALYZE releases_period")
            with_freezes = _median_ms(lambda: check_deployment_start(request, at=at), _CALLS)
            yield Row(
                f"restriction check with {_FREEZES:,} freezes {label} / without: milliseconds",
                f"{without_freezes:.2f} ms", f"{with_freezes:.2f} ms",
                with_freezes, at_most=_MAX_MILLISECONDS,
            )  # fmt: skip
        with connection.cursor() as cursor:
            cursor.execute(_THIS_MONTH, [_CHANGES])
        count = count_queries(client, "/calendar/")
        yield Row("calendar page: queries", "", str(count), count, at_most=_MAX_QUERIES)
        page = _median_ms(lambda: client.get("/calendar/"), 10)
        yield Row(
            f"calendar of a month with {_CHANGES:,} changes: milliseconds",
            "",
            f"{page:.0f} ms",
            page,
        )
        transaction.set_rollback(True)
