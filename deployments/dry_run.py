"""Ask a target, without effect, whether it would take a change request, before people are asked to sign.

As the carry-out does it: a short transaction to take the question up, none while somebody outside is asked,
a short one to write the answer down. A worker that dies leaves a question that is due again.
"""

import structlog
from django.core.cache import cache

from deployments.actions.note_dry_run import note_dry_run
from deployments.actions.take_up_dry_run import take_up_dry_run
from deployments.executors.port import DefiniteNo, NoAnswer
from deployments.executors.registry import executor_of
from deployments.models import Target
from releases.dry_run import DryRunResult
from releases.models import ChangeRequest

QUIET_SECONDS = 30
"""After a target gave no answer, nobody else waits for it for so long."""

log = structlog.get_logger(__name__)


def dry_run(number: int) -> None:
    """Ask about one change request, if its answer is due."""
    change_request = take_up_dry_run(number)
    if change_request is None:
        return
    result, sentence = _ask(change_request)
    note_dry_run(change_request, result=result, sentence=sentence)


def _ask(change_request: ChangeRequest) -> tuple[DryRunResult, str]:
    silent = f"silent-target:{change_request.environment_id}"
    said = cache.get(silent)
    if said:
        return DryRunResult.NO_ANSWER, said
    try:
        target = Target.objects.select_related("cluster", "environment__project").get(
            environment_id=change_request.environment_id
        )
        return DryRunResult.ACCEPTED, executor_of(target).dry_run(change_request, target)
    except DefiniteNo as refusal:
        return DryRunResult.REFUSED, refusal.sentence
    except NoAnswer as silence:
        cache.set(silent, silence.sentence, QUIET_SECONDS)
        return DryRunResult.NO_ANSWER, silence.sentence
    except Exception as error:
        log.exception("dry_run_stumbled", change_request=change_request.number)
        return DryRunResult.NO_ANSWER, f"Gatehouse stumbled over a {type(error).__name__}."
