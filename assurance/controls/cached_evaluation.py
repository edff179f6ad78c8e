"""Evaluate controls for a page within a fixed time limit.

Fast evaluations run in the request. Slow ones move to a worker, and the page shows a recent
cached result with its timestamp.
"""

import hashlib
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Final

import orjson
from django.db import OperationalError
from django.utils import timezone

from assurance.controls.catalog import ComplianceControl
from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import (
    DEFAULT_EXCEPTION_LIMIT,
    ControlResult,
    build_checks_sql,
    build_control_results,
    get_unique_checks,
    parse_check_rows,
    query_check_rows,
)
from assurance.controls.models import CLAIM_TIMEOUT, ControlCount
from assurance.controls.scope import ControlScope
from assurance.rules.check import ControlCheck
from catalog.workers.enqueue import enqueue_task

EVALUATE_TASK: Final = "audit.count_controls"
INLINE_EVALUATION_TIMEOUT: Final = "2s"
"""The statement timeout for evaluating in the request."""
CACHE_REFRESH_AGE: Final = timedelta(minutes=5)
CACHE_MAX_AGE: Final = CACHE_REFRESH_AGE + CLAIM_TIMEOUT
"""An older result is not shown, because it may miss an exception. Allows for the slowest refresh."""


@dataclass(frozen=True, kw_only=True)
class ControlEvaluation:
    """Control results for a page.

    Attributes:
        answers: The results in control order, or None while there is no recent result.
        at: When a cached result was computed. None for a live result.
    """

    answers: Sequence[ControlResult] | None
    at: datetime | None = None


def get_control_evaluation(
    controls: Sequence[ComplianceControl],
    scope: ControlScope,
    *,
    whole: bool,
    shown: int = DEFAULT_EXCEPTION_LIMIT,
) -> ControlEvaluation:
    """Return live or cached results. Takes the same arguments as ``evaluate_controls``."""
    checks = get_unique_checks(controls)
    with suppress(OperationalError):
        rows = query_check_rows(
            checks, scope.document, shown=shown, within=INLINE_EVALUATION_TIMEOUT
        )
        results = parse_check_rows(checks, rows, whole=whole)
        return ControlEvaluation(answers=build_control_results(controls, results))
    key = _build_cache_key(checks, scope.document, shown)
    count = ControlCount.objects.filter(key=key).first()
    if count is None:
        count = _queue_evaluation(key, checks, scope.document, shown)
    elif _is_older(count, CACHE_REFRESH_AGE):
        _queue_refresh(count)
    if count.found is None or _is_older(count, CACHE_MAX_AGE):
        return ControlEvaluation(answers=None)
    results = parse_check_rows(checks, count.found, whole=whole)
    return ControlEvaluation(answers=build_control_results(controls, results), at=count.counted_at)


def run_queued_evaluation(pk: int) -> None:
    """Run a queued evaluation, unless another worker has claimed it."""
    if not ControlCount.objects.waiting().filter(pk=pk).update(begun_at=timezone.now()):
        return
    count = ControlCount.objects.get(pk=pk)
    available = get_all_checks()
    checks = [available[name] for name in count.checks if name in available]
    at = timezone.now()
    parameters = {"tier": None, **count.parameters}  # an old stored row has no tier
    rows = query_check_rows(checks, parameters, shown=count.shown, within="15min")
    ControlCount.objects.filter(pk=pk).update(
        found=rows, counted_at=at, wanted_at=None, begun_at=None
    )


def sweep_evaluations() -> None:
    """Re-enqueue pending evaluations and delete cached results that are too old to show."""
    ControlCount.objects.filter(
        wanted_at=None, counted_at__lt=timezone.now() - CACHE_MAX_AGE
    ).delete()
    for pk in ControlCount.objects.waiting().values_list("pk", flat=True)[:20]:
        enqueue_task(EVALUATE_TASK, pk)


def _is_older(count: ControlCount, age: timedelta) -> bool:
    return count.counted_at is None or count.counted_at < timezone.now() - age


def _queue_evaluation(
    key: str, checks: Sequence[ControlCheck], parameters: Any, shown: int
) -> ControlCount:
    defaults = {
        "checks": [check.name for check in checks],
        "parameters": parameters,
        "shown": shown,
        "wanted_at": timezone.now(),
    }
    count, _ = ControlCount.objects.get_or_create(key=key, defaults=defaults)
    enqueue_task(EVALUATE_TASK, count.pk)
    return count


def _queue_refresh(count: ControlCount) -> None:
    if ControlCount.objects.filter(pk=count.pk, wanted_at=None).update(wanted_at=timezone.now()):
        enqueue_task(EVALUATE_TASK, count.pk)


def _build_cache_key(checks: Sequence[ControlCheck], parameters: Any, shown: int) -> str:
    """Return a cache key over the SQL and parameters, so that changing a check invalidates it."""
    inputs = [build_checks_sql(checks) if checks else "", parameters, shown]
    return hashlib.sha256(orjson.dumps(inputs)).hexdigest()
