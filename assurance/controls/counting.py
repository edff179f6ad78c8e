"""Evaluate controls for a page within a fixed time limit.

Fast evaluations run in the request. Slow ones move to a worker, and the page shows the latest
cached result with its timestamp.
"""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Final

import orjson
from django.db import OperationalError
from django.utils import timezone

from assurance.controls.answer import (
    SHOWN,
    Answer,
    answers_from,
    checks_of,
    results_of,
    rows_for,
    statement_for,
)
from assurance.controls.catalogue import Control
from assurance.controls.check import Check
from assurance.controls.checks import all_checks
from assurance.controls.models import ControlCount
from assurance.controls.question import Question
from catalog.nudges import nudge

COUNT: Final = "audit.count_controls"
AT_ONCE: Final = "2s"
"""The statement timeout for evaluating in the request when nothing is cached."""
FRESH_FOR: Final = timedelta(minutes=5)
KEPT_FOR: Final = timedelta(days=2)


@dataclass(frozen=True, kw_only=True)
class Counted:
    """Control results for a page.

    Attributes:
        answers: The results in control order, or None until a worker first computes them.
        at: When a cached result was computed. None for a live result.
    """

    answers: Sequence[Answer] | None
    at: datetime | None = None


def counted(
    controls: Sequence[Control], scope: Question, *, whole: bool, shown: int = SHOWN
) -> Counted:
    """Return live or cached results. Takes the same arguments as ``evaluate_controls``."""
    checks = checks_of(controls)
    key = _key(checks, scope.document, shown)
    count = ControlCount.objects.filter(key=key).first()
    if count is None:
        try:
            rows = rows_for(checks, scope.document, shown=shown, within=AT_ONCE)
        except OperationalError:
            count = _want(key, checks, scope.document, shown)
        else:
            results = results_of(checks, rows, whole=whole)
            return Counted(answers=answers_from(controls, results))
    elif count.counted_at is None or count.counted_at < timezone.now() - FRESH_FOR:
        _want_again(count)
    if count.found is None:
        return Counted(answers=None)
    results = results_of(checks, count.found, whole=whole)
    return Counted(answers=answers_from(controls, results), at=count.counted_at)


def count_now(pk: int) -> None:
    """Run a queued evaluation, unless another worker has claimed it."""
    if not ControlCount.objects.waiting().filter(pk=pk).update(begun_at=timezone.now()):
        return
    count = ControlCount.objects.get(pk=pk)
    available = all_checks()
    checks = [available[name] for name in count.checks if name in available]
    at = timezone.now()
    rows = rows_for(checks, count.parameters, shown=count.shown, within="15min")
    ControlCount.objects.filter(pk=pk).update(
        found=rows, counted_at=at, wanted_at=None, begun_at=None
    )


def sweep() -> None:
    """Re-enqueue pending evaluations and delete cached results that are no longer used."""
    ControlCount.objects.filter(wanted_at=None, counted_at__lt=timezone.now() - KEPT_FOR).delete()
    for pk in ControlCount.objects.waiting().values_list("pk", flat=True)[:20]:
        nudge(COUNT, pk)


def _want(key: str, checks: Sequence[Check], parameters: Any, shown: int) -> ControlCount:
    defaults = {
        "checks": [check.name for check in checks],
        "parameters": parameters,
        "shown": shown,
        "wanted_at": timezone.now(),
    }
    count, _ = ControlCount.objects.get_or_create(key=key, defaults=defaults)
    nudge(COUNT, count.pk)
    return count


def _want_again(count: ControlCount) -> None:
    if ControlCount.objects.filter(pk=count.pk, wanted_at=None).update(wanted_at=timezone.now()):
        nudge(COUNT, count.pk)


def _key(checks: Sequence[Check], parameters: Any, shown: int) -> str:
    """Return a cache key over the SQL and parameters, so that changing a check invalidates it."""
    inputs = [statement_for(checks) if checks else "", parameters, shown]
    return hashlib.sha256(orjson.dumps(inputs)).hexdigest()
