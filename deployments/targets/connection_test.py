"""Run connection tests for deployment targets.

They run in a worker, so that no request waits for a cluster.
"""

import time
from collections.abc import Callable, Mapping
from typing import Any, Final

import structlog
from celery.exceptions import SoftTimeLimitExceeded
from django.utils import timezone

from catalog.workers import enqueue
from catalog.workers.external_calls import postpone_task
from common.cache_lock import try_lock
from deployments.checks.base import PostDeployCheckConfig, ProbeOutcome, ProbeResult
from deployments.checks.registry import get_check_kinds, get_check_title
from deployments.delivery.settings import read_settings
from deployments.executors.kubernetes.clusters import get_cluster_client
from deployments.executors.kubernetes.target_fields import CHECKS_FIELD
from deployments.executors.live_models import read_live_settings
from deployments.executors.live_workloads import list_live_workloads, translate_read_errors
from deployments.executors.ownership import append_warnings, warn_about_owners
from deployments.executors.port import FoundWorkload, PermanentError, TransientError
from deployments.executors.registry import get_executor
from deployments.executors.watching import is_watched
from deployments.executors.work import sanitize_message
from deployments.models import ConnectionTestResult, Target, TargetTest
from deployments.targets.helm_releases import find_helm_releases
from deployments.targets.importing.configuration import read_configurations
from deployments.targets.importing.inventory import read_inventory
from deployments.targets.model_offers import find_model_offers
from releases.models.target_warnings import TargetWarnings

_CHECKS_TIME_LIMIT: Final = 20.0
"""No further checks are started after this many seconds."""
_LOCK_SECONDS: Final = 30
CONNECTION_TEST_TASK: Final = "deployments.test_target"

log = structlog.get_logger(__name__)


def is_testable(target: Target) -> bool:
    return get_executor(target).is_testable or is_watched(target)


def queue_connection_test(target: Target, *, prepare: bool = False) -> None:
    """Queue a connection test to run after the current transaction commits."""
    if not is_testable(target):
        TargetTest.objects.filter(target=target).delete()
        return
    pending_fields = {
        "asked_at": timezone.now(),
        "prepares": prepare,
        "result": ConnectionTestResult.WAITING,
        "sentence": "",
        "workloads": [],
        "checks": [],
        "model_references": [],
        "inventory": None,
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
    # The sweep sends a slow test again.
    with try_lock(f"connection-test:{target_id}", _LOCK_SECONDS) as is_locked:
        if is_locked:
            _run_pending_test(target_id)
        else:
            postpone_task(CONNECTION_TEST_TASK, target_id)


def _run_pending_test(target_id: int) -> None:
    test = TargetTest.objects.filter(pk=target_id, result=ConnectionTestResult.WAITING).first()
    if test is None:
        return
    target = Target.objects.select_related("cluster", "environment").get(pk=target_id)
    outcomes = []
    if get_executor(target).is_testable:
        outcomes.append(_attempt(target, lambda: _test_executor(target, prepare=test.prepares)))
    if is_watched(target):
        outcomes.append(_attempt(target, lambda: _test_watch(target)))
    if not outcomes:
        return
    settings = {key: text for part in outcomes for key, text in part.pop("settings", {}).items()}
    references = find_model_offers(target, settings, outcomes[0].pop("values", {}))
    failed = [outcome for outcome in outcomes if outcome["result"] != ConnectionTestResult.READY]
    shown = (failed or outcomes)[0]
    # Only the last part lists workloads: the executor's own test does not know the selector.
    fields = {"workloads": [], "inventory": {"error": outcomes[-1]["sentence"]}, **outcomes[-1]}
    warnings = fields.get("warnings", [])
    sentence = append_warnings(shown["sentence"], warnings)
    fields["warnings"] = TargetWarnings(warnings).serialize(test.asked_at.isoformat())
    fields |= {"result": shown["result"], "sentence": sentence, "model_references": references}
    fields["checks"] = _probe_checks(target)
    seconds = (timezone.now() - test.asked_at).total_seconds()
    fields["inventory"] = {**fields["inventory"], "seconds": seconds}  # see is_recently_read
    TargetTest.objects.filter(pk=target_id, asked_at=test.asked_at).update(**fields)


def _attempt(target: Target, run: Callable[[], dict[str, Any]]) -> dict[str, Any]:
    """Return the fields of a ``TargetTest`` for one part of the test."""
    try:
        return {"result": ConnectionTestResult.READY, **run()}
    except PermanentError as rejected:
        return {"result": ConnectionTestResult.REFUSED, "sentence": rejected.sentence}
    except TransientError as unavailable:
        return {"result": ConnectionTestResult.NO_ANSWER, "sentence": unavailable.sentence}
    except Exception as error:
        log.exception("target_test_stumbled", target=target.pk)
        message = f"An internal error occurred ({type(error).__name__})."
        return {"result": ConnectionTestResult.NO_ANSWER, "sentence": message}


def _test_executor(target: Target, *, prepare: bool) -> dict[str, Any]:
    result = get_executor(target).test(target, prepare=prepare)
    return {
        "sentence": result.sentence,
        "workloads": [vars(found) for found in result.workloads],
        "settings": read_settings(result.manifests),
        "values": result.values,
    }


def _test_watch(target: Target) -> dict[str, Any]:
    """Check the read access, and list the workloads that the target covers."""
    with translate_read_errors():
        cluster = get_cluster_client(target)
        cluster.require_namespace(target.namespace)
        cluster.require_read_access(target.namespace)
        workloads = list_live_workloads(cluster, target)
        settings = read_live_settings(cluster, target, workloads)
    inventory: Mapping[str, Any]
    try:
        with translate_read_errors():
            configurations = read_configurations(cluster, target, workloads)
            inventory = read_inventory(cluster, target, workloads, configurations)
    except (PermanentError, TransientError) as error:
        inventory = {"error": error.sentence}  # this prevents only an import
    if target.executor == "kubernetes" and (releases := find_helm_releases(target, workloads)):
        inventory = {**inventory, "helm_releases": releases}
    return {
        "sentence": f"Namespace {target.namespace} can be watched.",
        "warnings": (
            warn_about_owners((live.body for live in workloads), target.executor)
            if target.executor in {"kubernetes", "helm"}  # the others do not write to the cluster
            else []
        ),
        "workloads": [
            vars(FoundWorkload(*live.key(container), image))
            for live in workloads
            for container, image in live.images.items()
        ],
        "inventory": inventory,
        "settings": settings,
    }
