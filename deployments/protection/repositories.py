"""Find out whether GitOps targets with different addresses use the same repository.

Saving a target reads the history if it can do so quickly. Otherwise a worker does, before it renders.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final

from deployments.executors.gitops import identity
from deployments.executors.gitops.config import Config
from deployments.executors.gitops.remote import get_repository_identity
from deployments.executors.gitops.validation import KIND
from deployments.executors.port import PermanentError, TransientError
from deployments.models import Target

_SAVE_SECONDS: Final = 8
_WORKER_SECONDS: Final = 60


def identify_before_saving(target: Target) -> None:
    """Set the history of a validated target, if a protected environment could use the same branch."""
    if target.executor != KIND:
        return
    if not (others := _find_protected_candidates(target)):
        identity.set_roots(target, identity.get_roots(target))
        return
    heartbeat, roots = identity.limit_time(_SAVE_SECONDS), []
    with suppress(PermanentError, TransientError):
        roots = identity.read_roots(target, heartbeat)
        _identify(others, heartbeat)
    is_known = bool(roots) and (_is_shared(roots, others) or all(map(identity.get_roots, others)))
    identity.set_roots(target, roots, unconfirmed=not is_known)


def require_reviewed_repository(target: Target) -> None:
    """Finish what ``identify_before_saving`` could not. Runs in a worker, outside a transaction.

    Raises:
        PermanentError: the branch is a protected environment's, or cannot be read.
        TransientError: the repository did not respond.
    """
    if target.executor != KIND or not identity.is_unconfirmed(target):
        return
    heartbeat, others = identity.limit_time(_WORKER_SECONDS), _find_protected_candidates(target)
    roots = identity.read_roots(target, heartbeat) if others else []
    _identify(others, heartbeat)
    is_shared = _is_shared(roots, others)
    _store(target, roots, unconfirmed=is_shared)
    if is_shared:
        raise PermanentError(
            f"Branch {Config.of(target).branch} has the same history as the branch of a protected "
            "environment. Save the deployment target again to check whether they share files."
        )


def identify_older_targets(project_id: int) -> None:
    """Read the histories of targets that predate the protection of the project's branches."""
    targets = _load_targets()
    own = [target for target in targets if target.environment.project_id == project_id]
    protected = [target for target in own if target.environment.protected]
    wanted = {
        end
        for target in targets
        for other in protected
        if _could_share_branch(target, other)
        for end in (target, other)
    }
    for target in wanted:
        _identify([target], identity.limit_time(_WORKER_SECONDS))


def _load_targets() -> list[Target]:
    return list(Target.objects.filter(executor=KIND).select_related("environment").order_by("pk"))


def _find_protected_candidates(target: Target) -> list[Target]:
    protected = [other for other in _load_targets() if other.environment.protected]
    return [other for other in protected if _could_share_branch(target, other)]


def _could_share_branch(target: Target, other: Target) -> bool:
    """Return whether only their histories can tell."""
    ours, theirs = Config.of(target), Config.of(other)
    return (
        target.environment_id != other.environment_id
        and (ours.branch == theirs.branch or ours.branch.startswith(identity.PULL_REQUEST_PREFIX))
        and get_repository_identity(ours.url) != get_repository_identity(theirs.url)
    )


def _identify(targets: Sequence[Target], heartbeat: Callable[[], None]) -> None:
    """One unreadable repository must not delay the targets of other projects."""
    for target in targets:
        if not identity.get_roots(target):
            with suppress(PermanentError, TransientError):
                roots = identity.read_roots(target, heartbeat)
                _store(target, roots, unconfirmed=identity.is_unconfirmed(target))


def _is_shared(roots: Sequence[str], others: Sequence[Target]) -> bool:
    return any(set(roots) & set(identity.get_roots(other)) for other in others)


def _store(target: Target, roots: list[str], *, unconfirmed: bool) -> None:
    identity.set_roots(target, roots, unconfirmed=unconfirmed)
    unchanged = Target.objects.filter(pk=target.pk, revision=target.revision)
    unchanged.update(repository_history=target.repository_history)
