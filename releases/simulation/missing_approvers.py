"""Find out before submission whether a change request would be blocked because nobody could approve it."""

from catalog.models import Environment, User
from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.models import ChangeKind, ChangeRequest, Release
from releases.reasons import Blocker
from releases.simulation.dry_run import simulate_change_request


def describe_missing_approvers(
    release: Release,
    environment: Environment,
    *,
    kind: str = ChangeKind.PROMOTION,
    has_values: bool = False,
    by: User,
) -> str:
    """Return why the approval rules could not be met, or an empty string. Nothing is written.

    An open request for the same release is judged as it is, because submitting reuses or rejects it.
    """
    requests = ChangeRequest.objects.open().filter(release=release, environment=environment)
    if existing := requests.filter(kind=kind).first():
        evaluation = evaluate(ChangeContext(existing))
    else:
        evaluation = simulate_change_request(
            release, environment, kind=kind, has_values=has_values, by=by
        )
    result = evaluation.review.check_feasibility()
    if result:
        return ""
    advice = Blocker.TOO_FEW_APPROVERS.next_step
    return f"{environment.project.name} {release} to {environment.name}: {result.message} {advice}"
