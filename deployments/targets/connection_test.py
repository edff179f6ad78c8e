"""Run connection tests for deployment targets.

They run in a worker, so that no request waits for a cluster.
"""

import time
from typing import Any, Final

import structlog
from celery.exceptions import SoftTimeLimitExceeded
from django.utils import timezone

from catalog.workers import enqueue
from deployments.checks.base import PostDeployCheckConfig, ProbeOutcome, ProbeResult
from deployments.checks.registry import get_check_kinds, get_check_title
from deployments.executors.kubernetes.target_fields import CHECKS_FIELD
from deployments.executors.port import PermanentError, TransientError
from deployments.executors.registry import get_executor
from deployments.executors.work import sanitize_message
from deployments.models import ConnectionTestResult, Target, TargetTest

_CHECKS_TIME_LIMIT: Final = 20.0
"""No further checks are started after this many seconds."""
CONNECTION_TEST_TASK: Final = "deployments.test_target"

log = structlog.get_logger(__name__)


def queue_connection_test(target: Target, *, prepare: bool = False) -> None:
    """Queue a connection test to run after the current transaction commits."""
    if not get_executor(target).is_testable:
        TargetTest.objects.filter(target=target).delete()
        return
    pending_fields = {
        "asked_at": timezone.now(),
        "prepares": prepare,
        "result": ConnectionTestResult.WAITING,
        "sentence": "",
        "workloads": [],
        "checks": [],
    }
    TargetTest.objects.update_or_create(target=target, defaults=pending_fields)
    enqueue.enqueue_task(CONNECTION_TEST_TASK, target.pk)


def _probe_checks(target: Target) -> list[dict[str, str]]:
    """Probe each post-deploy check once, so that users can try its settings before deploying."""
    results: list[dict[str, str]] = []
    deadline = time.monotonic() + _CHECKS_TIME_LIMIT
    for config in CHECKS_FIELD.of(target):
        result = ProbeResult(
            ProbeOutcome.INCONCLUSIVE, "Skipped because earlier checks took too long."
        )
        if time.monotonic() < deadline:
            result = _probe(target, config)
        fields = {"outcome": str(result.outcome), "sentence": sanitize_message(result.message)}
        results.append({"name": get_check_title(config), **fields})
    return results


def _probe(target: Target, config: PostDeployCheckConfig) -> ProbeResult:
    try:
        return get_check_kinds()[config["kind"]].probe(config, target.environment, timezone.now())
    except SoftTimeLimitExceeded:
        return ProbeResult(ProbeOutcome.INCONCLUSIVE, "The check timed out.")
    except Exception as error:
        log.exception("check_stumbled", target=target.pk)
        return ProbeResult(
            ProbeOutcome.INCONCLUSIVE, f"An internal error occurred ({type(error).__name__})."
        )


def run_pending_test(target_id: int) -> None:
    """Run the pending test and store its result, unless a newer test has been requested since."""
    test = TargetTest.objects.filter(pk=target_id, result=ConnectionTestResult.WAITING).first()
    if test is None:
        return
    target = Target.objects.select_related("cluster", "environment").get(pk=target_id)
    fields: dict[str, Any] = {"workloads": []}
    try:
        result = get_executor(target).test(target, prepare=test.prepares)
    except PermanentError as rejected:
        fields |= {"result": ConnectionTestResult.REFUSED, "sentence": rejected.sentence}
    except TransientError as unavailable:
        fields |= {"result": ConnectionTestResult.NO_ANSWER, "sentence": unavailable.sentence}
    except Exception as error:
        log.exception("target_test_stumbled", target=target_id)
        message = f"An internal error occurred ({type(error).__name__})."
        fields |= {"result": ConnectionTestResult.NO_ANSWER, "sentence": message}
    else:
        workloads = [vars(workload) for workload in result.workloads]
        fields = {
            "result": ConnectionTestResult.READY,
            "sentence": result.sentence,
            "workloads": workloads,
        }
    fields["checks"] = _probe_checks(target)
    TargetTest.objects.filter(pk=target_id, asked_at=test.asked_at).update(**fields)
