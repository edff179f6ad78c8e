"""A deployment target that cannot deploy the release, rejects it or does not respond."""

from collections.abc import Iterator

from releases.context.change import ChangeContext
from releases.context.dry_run import DryRunResult
from releases.models import ChangeKind
from releases.reasons import Blocker, Reason
from releases.reasons.reason import ReasonCode
from releases.states import RETRY_HINT


def check_target(context: ChangeContext) -> Iterator[Reason]:
    for problem in context.target.obstacles:
        yield Blocker.TARGET_UNSUITABLE("{problem}", problem=problem)
    request = context.change_request
    has_values = request.helm_values_id is not None and request.kind != ChangeKind.ROLLBACK
    if has_values and not context.target.description.get("takes_values"):
        yield Blocker.UNUSED_VALUES(
            "The deployment target of {environment} does not use Helm values.",
            environment=context.environment.name,
        ).with_advice()


def check_dry_run(context: ChangeContext) -> Iterator[Reason]:
    """Rollbacks and emergency changes do not wait for a response, unless they need a diff."""
    if (dry_run := context.target.dry_run) is None:
        return
    lacks_diff = context.target.gate_diff == {}
    is_required = context.change_request.kind == ChangeKind.PROMOTION or lacks_diff
    if dry_run.result == DryRunResult.REFUSED:
        yield Blocker.DRY_RUN_FAILED("{problem}", problem=dry_run.sentence)
    elif dry_run.result == DryRunResult.NO_ANSWER and is_required:
        yield explain_outage(dry_run.sentence)


def explain_outage(error: str, code: ReasonCode = Blocker.TARGET_UNAVAILABLE) -> Reason:
    reason = code("The dry run could not reach the deployment target: {error}", error=error)
    return reason.with_advice(RETRY_HINT)
