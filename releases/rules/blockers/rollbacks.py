"""A rollback returns to a state that ran in the environment.

It may restore the content that is deployed now only if something else may be running.
"""

from collections.abc import Iterator
from typing import Final

from releases.context.change import ChangeContext
from releases.history.restorations import Restoration
from releases.history.rollback_links import get_rollback_url
from releases.history.timeline import VALUES
from releases.models import ChangeKind
from releases.reasons import Blocker, Reason
from releases.reasons.params import ReasonParams

_DEPLOY_AGAIN: Final = "To deploy it again, submit a promotion or an emergency change."


def check_rollback(context: ChangeContext) -> Iterator[Reason]:
    """Yield why a request of this kind is not a rollback."""
    if context.change_request.kind == ChangeKind.ROLLBACK:
        yield from _check_earlier_state(context)


def _check_earlier_state(context: ChangeContext) -> Iterator[Reason]:
    restoration = context.past.restoration
    names: ReasonParams = {
        "release": context.release.version,
        "environment": context.environment.name,
    }
    if restoration is None:
        yield Blocker.INVALID_ROLLBACK(
            "A rollback must target a release that was verified in {environment} before, and {release} "
            "never was.",
            **names,
        )
    elif retired := _list_retired(context, restoration):
        reason = Blocker.INVALID_ROLLBACK(
            "A rollback cannot restore artifacts that were retired from {environment}: {artifacts}.",
            artifacts=retired,
            release=context.release.version,
            environment=context.environment.name,
        ).with_advice(f"Roll back again to leave it out. {_DEPLOY_AGAIN}")
        yield reason.with_link(get_rollback_url(context.environment), "Roll back again")
    elif _get_values(context) != restoration.state.revisions[VALUES].content:
        yield Blocker.INVALID_ROLLBACK(
            "Release {release} was never verified in {environment} with these Helm values.", **names
        ).with_advice("Submit the rollback again.")
    elif restoration.is_redeployment and not context.past.may_have_diverged:
        yield _explain_unchanged_digests(context)


def _list_retired(context: ChangeContext, restoration: Restoration) -> list[str]:
    retired = restoration.state.retired
    return [row.artifact.display_name for row in context.versions if row.artifact_id in retired]


def _get_values(context: ChangeContext) -> str | None:
    own = context.helm_values
    return own.digest if own else context.past.deployments.current_digest(VALUES)


def _explain_unchanged_digests(context: ChangeContext) -> Reason:
    for step in context.steps:
        if step.is_relocated:
            return Blocker.INVALID_ROLLBACK(
                "A rollback must return to an earlier digest, but {version} has the digest of {deployed}, "
                "which runs in {environment}, and nothing ensures that its URI has the same content.",
                version=step.to,
                deployed=step.present[0].version.version,
                environment=context.environment.name,
            ).with_advice("To deploy it, submit a promotion or an emergency change.")
    return Blocker.INVALID_ROLLBACK(
        "Release {release} is already deployed in {environment}, and no drift or failed deployment is "
        "recorded since.",
        release=context.release.version,
        environment=context.environment.name,
    ).with_advice(_DEPLOY_AGAIN)
