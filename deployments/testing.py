"""Run connection tests for deployment targets.

They run in a worker, so that no request waits for a cluster.
"""

import time
from typing import Any, Final

import structlog
from celery.exceptions import SoftTimeLimitExceeded
from django.utils import timezone

from catalog import nudges
from deployments.checks.kind import Look, Outcome, Wanted
from deployments.checks.registry import known_checks, title_of
from deployments.executors.kubernetes.place import CHECKS
from deployments.executors.port import PermanentError, TransientError
from deployments.executors.registry import executor_of
from deployments.executors.work import plain
from deployments.models import Target, TargetAnswer, TargetTest

_TRYING: Final = 20.0
"""No further checks are started after this many seconds."""
TEST: Final = "deployments.test_target"

log = structlog.get_logger(__name__)


def want_test(target: Target, *, prepare: bool = False) -> None:
    """Queue a connection test to run after the current transaction commits."""
    if not executor_of(target).is_testable:
        TargetTest.objects.filter(target=target).delete()
        return
    pending_fields = {
        "asked_at": timezone.now(),
        "prepares": prepare,
        "result": TargetAnswer.WAITING,
        "sentence": "",
        "workloads": [],
        "checks": [],
    }
    TargetTest.objects.update_or_create(target=target, defaults=pending_fields)
    nudges.nudge(TEST, target.pk)


def _tried(target: Target) -> list[dict[str, str]]:
    """Probe each post-deploy check once, so that users can try its settings before deploying."""
    results: list[dict[str, str]] = []
    deadline = time.monotonic() + _TRYING
    for config in CHECKS.of(target):
        result = Look(Outcome.INCONCLUSIVE, "Skipped because earlier checks took too long.")
        if time.monotonic() < deadline:
            result = _look(target, config)
        fields = {"outcome": str(result.outcome), "sentence": plain(result.sentence)}
        results.append({"name": title_of(config), **fields})
    return results


def _look(target: Target, config: Wanted) -> Look:
    try:
        return known_checks()[config["kind"]].look(config, target.environment, timezone.now())
    except SoftTimeLimitExceeded:
        return Look(Outcome.INCONCLUSIVE, "The check timed out.")
    except Exception as error:
        log.exception("check_stumbled", target=target.pk)
        return Look(Outcome.INCONCLUSIVE, f"An internal error occurred ({type(error).__name__}).")


def answer_test(target_id: int) -> None:
    """Run the pending test and store its result, unless a newer test has been requested since."""
    test = TargetTest.objects.filter(pk=target_id, result=TargetAnswer.WAITING).first()
    if test is None:
        return
    target = Target.objects.select_related("cluster", "environment").get(pk=target_id)
    fields: dict[str, Any] = {"workloads": []}
    try:
        result = executor_of(target).test(target, prepare=test.prepares)
    except PermanentError as rejected:
        fields |= {"result": TargetAnswer.REFUSED, "sentence": rejected.sentence}
    except TransientError as unavailable:
        fields |= {"result": TargetAnswer.NO_ANSWER, "sentence": unavailable.sentence}
    except Exception as error:
        log.exception("target_test_stumbled", target=target_id)
        message = f"An internal error occurred ({type(error).__name__})."
        fields |= {"result": TargetAnswer.NO_ANSWER, "sentence": message}
    else:
        workloads = [vars(workload) for workload in result.workloads]
        fields = {"result": TargetAnswer.READY, "sentence": result.sentence, "workloads": workloads}
    fields["checks"] = _tried(target)
    TargetTest.objects.filter(pk=target_id, asked_at=test.asked_at).update(**fields)
