"""A rollback returns to an earlier good state.

It may restore the content that is deployed now only if something else may be running.
"""

from collections.abc import Iterator
from typing import Final

from releases.context.change import ChangeContext
from releases.history.timeline import VALUES
from releases.models import ChangeKind
from releases.reasons import Blocker, Reason

_DEPLOY_AGAIN: Final = "To deploy it again, submit a promotion or an emergency change."


def check_rollback(context: ChangeContext) -> Iterator[Reason]:
    """Yield why a request of this kind is not a rollback."""
    if context.change_request.kind == ChangeKind.ROLLBACK:
        yield from _check_earlier_state(context)


def _check_earlier_state(context: ChangeContext) -> Iterator[Reason]:
    history, release = context.past.deployments_of_items, context.release
    names = {"release": release.version, "environment": context.environment.name}
    earlier_values = [row.digests.get(VALUES, "") for row in history.deployments_of(release)]
    if context.past.restore_point:
        earlier_values.append(history.values_after(context.past.restore_point) or "")
    digests = _get_applied_digests(context)
    if not earlier_values:
        yield Blocker.INVALID_ROLLBACK(
            "A rollback must target a release that was verified in {environment} before, and {release} "
            "never was.",
            **names,
        )
    elif not history.changes(digests):
        if not context.past.may_have_diverged:
            yield _explain_unchanged_digests(context)
    elif undone := history.undone(digests):
        subjects = {version.artifact_id: f"{version} was" for version in context.versions}
        for pk, change in undone.items():
            yield Blocker.INVALID_ROLLBACK(
                "A rollback must return to an earlier good state of {environment}, but {subject} rolled "
                "back by CR-{change_request}.",
                subject=subjects.get(pk, "its Helm values were"),
                change_request=change.number,
                **names,
            ).with_advice(_DEPLOY_AGAIN)
    elif digests.get(VALUES, "") not in earlier_values:
        yield Blocker.INVALID_ROLLBACK(
            "Release {release} was never verified in {environment} with these Helm values.", **names
        ).with_advice("Submit the rollback again.")


def _get_applied_digests(context: ChangeContext) -> dict[int, str]:
    history = context.past.deployments_of_items
    digests = {version.artifact_id: version.digest for version in context.versions}
    earlier = history.deployments_of(context.release)
    if earlier and earlier[-1].not_applied:
        skipped = context.target.skipped_artifacts & {*earlier[-1].not_applied}
        digests = {pk: digest for pk, digest in digests.items() if pk not in skipped}
    if (values := history.current_digest(VALUES)) is not None:
        digests[VALUES] = context.helm_values.digest if context.helm_values else values
    return digests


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
