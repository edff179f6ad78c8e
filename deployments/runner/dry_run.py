"""Dry-run a change request against its target before approvals are requested.

One short transaction claims the dry run and another stores the result. None is open during the
external call. If the worker dies, the dry run becomes due again.
"""

import structlog
from django.core.cache import cache

from deployments.actions.claim_dry_run import claim_dry_run
from deployments.actions.record_dry_run import record_dry_run
from deployments.executors.port import PermanentError, TransientError
from deployments.executors.registry import get_executor
from deployments.models import Target
from releases.evaluation.target_dry_run import DryRunResult
from releases.models import ChangeRequest

UNAVAILABLE_CACHE_SECONDS = 30
"""How long to skip dry runs for a target after it failed to respond."""

log = structlog.get_logger(__name__)


def dry_run(number: int) -> None:
    """Run the change request's dry run if it is due."""
    change_request = claim_dry_run(number)
    if change_request is None:
        return
    result, message = _query_target(change_request)
    record_dry_run(change_request, result=result, sentence=message)


def _query_target(change_request: ChangeRequest) -> tuple[DryRunResult, str]:
    cache_key = f"silent-target:{change_request.environment_id}"
    cached_error = cache.get(cache_key)
    if cached_error:
        return DryRunResult.NO_ANSWER, cached_error
    try:
        target = Target.objects.select_related("cluster", "environment__project").get(
            environment_id=change_request.environment_id
        )
        return DryRunResult.ACCEPTED, get_executor(target).dry_run(change_request, target)
    except PermanentError as rejected:
        return DryRunResult.REFUSED, rejected.sentence
    except TransientError as unavailable:
        cache.set(cache_key, unavailable.sentence, UNAVAILABLE_CACHE_SECONDS)
        return DryRunResult.NO_ANSWER, unavailable.sentence
    except Exception as error:
        log.exception("dry_run_stumbled", change_request=change_request.number)
        return DryRunResult.NO_ANSWER, f"An internal error occurred ({type(error).__name__})."
