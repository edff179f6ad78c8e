"""Dry-run a change request against its target before approvals are requested.

One short transaction claims the dry run and another stores the result. None is open during the
external call. If the worker dies, the dry run becomes due again.
"""

from dataclasses import dataclass, replace

import structlog
from django.core.cache import cache

from catalog.workers.external_calls import postpone_task
from deployments.actions.claim_dry_run import claim_dry_run
from deployments.actions.record_dry_run import RenderedChanges, record_dry_run
from deployments.delivery.plan import Delivery
from deployments.executors.dry_run_message import DryRunMessage
from deployments.executors.port import PermanentError, TransientError
from deployments.models import Target
from deployments.protection.repositories import require_reviewed_repository
from deployments.rendering import RenderError, Rendering
from deployments.runner.image_check import check_images_before_approval
from deployments.runner.rendering import describe_changes, lock_rendering, render_changes
from deployments.targets.importing.executor import get_request_executor
from releases.changes.queue import DRY_RUN_TASK
from releases.context.dry_run import DryRunResult
from releases.models import ChangeRequest
from releases.models.target_warnings import TargetWarnings

UNAVAILABLE_CACHE_SECONDS = 30
"""How long to skip dry runs for a target after it failed to respond."""

log = structlog.get_logger(__name__)


@dataclass
class _Findings:
    """What a dry run has learned. It is kept also if the target then rejects the change."""

    changes: RenderedChanges | None = None
    delivery: Delivery | None = None
    warnings: TargetWarnings | None = None


def dry_run(number: int) -> None:
    """Run the change request's dry run if it is due."""
    found = _Findings()
    with lock_rendering(number) as is_locked:
        if not is_locked:
            postpone_task(DRY_RUN_TASK, number)
            return
        change_request = claim_dry_run(number)
        if change_request is None:
            return
        result, message = _query_target(change_request, found)
    record_dry_run(
        change_request,
        result=result,
        sentence=message,
        changes=found.changes,
        delivery=found.delivery,
        warnings=found.warnings,
    )


def record_example_diff(change_request: ChangeRequest, rendering: Rendering) -> None:
    """Pass the due dry run with a prepared rendering that is labeled as an example. For demo data."""
    claimed = claim_dry_run(change_request.number)
    if claimed is None:
        return
    example = replace(rendering, inputs={**rendering.inputs, "example": "true"})
    changes = describe_changes(claimed, _load_target(claimed), example)
    message = "The diff is a stored example."
    record_dry_run(claimed, result=DryRunResult.ACCEPTED, sentence=message, changes=changes)


def _load_target(change_request: ChangeRequest) -> Target:
    return Target.objects.select_related("cluster", "environment__project").get(
        environment_id=change_request.environment_id
    )


def _query_target(change_request: ChangeRequest, found: _Findings) -> tuple[DryRunResult, str]:
    cache_key = f"silent-target:{change_request.environment_id}"
    cached_error = cache.get(cache_key)
    if cached_error:
        return DryRunResult.NO_ANSWER, cached_error
    try:
        result, message = check_images_before_approval(change_request)
        if result != DryRunResult.ACCEPTED:
            return result, message
        summary = _check_change(change_request, found)
        found.warnings = summary.warnings if isinstance(summary, DryRunMessage) else None
        return result, f"{message} {summary}".strip()
    except (PermanentError, RenderError) as rejected:
        return DryRunResult.REFUSED, rejected.sentence
    except TransientError as unavailable:
        cache.set(cache_key, unavailable.sentence, UNAVAILABLE_CACHE_SECONDS)
        return DryRunResult.NO_ANSWER, unavailable.sentence
    except Exception as error:
        log.exception("dry_run_stumbled", change_request=change_request.number)
        return DryRunResult.NO_ANSWER, f"An internal error occurred ({type(error).__name__})."


def _check_change(change_request: ChangeRequest, found: _Findings) -> str:
    target = _load_target(change_request)
    require_reviewed_repository(target)
    executor = get_request_executor(change_request, target)
    if executor.renders:
        changes = render_changes(change_request, target)
        found.changes, found.delivery = changes, changes.delivery
        if changes.problems:
            raise PermanentError(" ".join(changes.problems))
        if not executor.has_dry_run:
            return "The manifests were rendered."
    elif executor.has_dry_run:
        versions = list(change_request.release.artifact_versions.select_related("artifact"))
        found.delivery = executor.read_delivery(versions, target)
    return executor.dry_run(change_request, target) if executor.has_dry_run else ""
