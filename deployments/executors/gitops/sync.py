"""Wait until Argo CD or Flux has applied a commit, and check what it applied."""

import posixpath
from typing import Any, Final

from catalog.protection.paths import is_within
from deployments.executors.gitops.change import Change, Side
from deployments.executors.gitops.config import Config
from deployments.executors.gitops.declaration import Declaration, is_same_repository
from deployments.executors.gitops.helm_object import HelmObject, find_declarations
from deployments.executors.gitops.hook_jobs import confirm_hook_jobs
from deployments.executors.gitops.placement import check_placement, deploys_to_target
from deployments.executors.gitops.reconcilers import RECONCILERS, Revision, SyncState
from deployments.executors.gitops.sources import describe_reconciler, read_reconciler
from deployments.executors.port import PermanentError
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepType
from deployments.rendering import redact_values
from deployments.rendering.comparison import printable
from deployments.rendering.manifests import format_path, iter_leaves
from releases.contents.values import effective_values, get_digest_key, keyed_digest
from releases.models import ChangeKind, ChangeRequest

_MAX_MESSAGE_LENGTH: Final = 500
_KINDS: Final = {"argocd": "Application", "flux_helm": "HelmRelease"}


def read_sync_state(config: Config, work: Work | None = None) -> SyncState:
    """Raises like ``read_reconciler``, and like ``check_placement``."""
    state = RECONCILERS[config.reconciler].parse(read_reconciler(config, work))
    check_placement(config, state)
    return state


def _is_pinned(config: Config, state: SyncState) -> bool:
    """A tag or another branch may follow the target's branch, but a commit cannot."""
    return any(
        source.revision != config.branch
        and is_same_repository(source.url, config.url)
        and is_within(config.path, posixpath.normpath(source.path))
        for source in state.pinned
    )


def describe_problem(config: Config, state: SyncState, *, is_own: bool = False) -> str:
    """Return why the reconciler may not apply a commit, or an empty string.

    A target can name any resource, so its message is shown only if it is known to be the target's own.
    """
    name = describe_reconciler(config)
    if state.suspension:
        return f"{name} is suspended: {state.suspension}. Resume it."
    if _is_pinned(config, state):
        return f"{name} is pinned to a commit. Set its targetRevision to {config.branch}."
    if not state.condition:
        return ""
    if is_own or deploys_to_target(config, state):
        message = printable(state.message, _MAX_MESSAGE_LENGTH).rstrip(".")
        return f"{name} reports {printable(state.condition)}: {message}."
    return f"{name} reports {printable(state.condition)}. See its status for details."


def check_reconciler(config: Config, request: ChangeRequest, work: Work | None = None) -> str:
    """Return the reconciler's problem, which the change may fix.

    Raises:
        PermanentError: it is suspended or pinned. That is usual in an incident, so urgent requests go on.
    """
    if not config.reconciler:
        return ""
    state = read_sync_state(config, work)
    is_stopped = state.suspension or _is_pinned(config, state)
    if is_stopped and request.kind not in {ChangeKind.ROLLBACK, ChangeKind.EMERGENCY}:
        raise PermanentError(describe_problem(config, state))
    return describe_problem(config, state)


def wait_for_sync(work: Work, step: DeploymentStep, change: Change, commit: str, side: Side) -> str:
    """Suspend until the commit, or a later one with the same manifests, is applied. Return a summary."""
    config = change.config
    name, state = describe_reconciler(config), read_sync_state(config, work)
    revisions = _Revisions(work, step, change, commit)
    values = effective_values(change.request)
    if failed := revisions.find(state.failed):
        is_own = deploys_to_target(config, state) or not step.record.get("expected_values")
        error = redact_values(state.failure if is_own else state.condition, values)
        error = printable(error, _MAX_MESSAGE_LENGTH).rstrip(".")
        raise PermanentError(f"{name} could not apply commit {failed[:12]}: {error}.")
    applied = revisions.find(state.applied)
    matched = "" if applied else revisions.find(state.matched)
    needs_hooks = side == "after" and work.step(StepType.PLAN).record.get("changes_hooks")
    if applied := applied or ("" if needs_hooks else matched):
        if applied != commit and not change.is_approved(applied, side):
            raise PermanentError(
                f"{name} applied commit {applied[:12]}, whose manifests are not the approved ones. "
                f"Review the commits after {commit[:12]}."
            )
        if side == "after":
            base = work.step(StepType.APPLY).record.get("base", commit)
            change.check_applied_overrides(base, applied)
        work.warn(step, "")
        warning = "" if matched else confirm_hook_jobs(work, step, state.hook_jobs)
        return f"{name} applied commit {applied[:12]}. {warning}".strip()
    problem = redact_values(_describe_obstacle(config, state, revisions, matched), values)
    progress = ""
    if not problem and _is_syncing(state):
        detail = redact_values(_describe_progress(config, state, revisions), values)
        progress = f"The sync is running{detail}."
    if work.is_past_deadline:
        advice = problem or progress
        advice = advice or f"Check that it follows branch {config.branch} and syncs automatically."
        raise PermanentError(
            f"{name} did not apply commit {commit[:12]} before the timeout. {advice}"
        )
    work.warn(step, problem)
    return work.suspend(
        step, f"Waiting for {name} to apply commit {commit[:12]}. {problem or progress}".strip()
    )


def _describe_obstacle(
    config: Config, state: SyncState, revisions: _Revisions, matched: str
) -> str:
    """Return what keeps the reconciler from applying the commit, if anything does."""
    if matched:
        return (
            "Only hooks differ, which starts no automatic sync. Sync the application to run them."
        )
    if problem := describe_problem(config, state, is_own=revisions.is_own):
        return problem
    if state.is_manual:
        return "It does not sync automatically. Sync the application."
    if _is_syncing(state) and not revisions.find(state.running):
        # Argo CD starts no sync while one runs, and one can wait for a resource without end.
        detail = _describe_progress(config, state, revisions)
        return f"An earlier sync is still running{detail}. If it does not end, terminate it in Argo CD."
    return ""


def _is_syncing(state: SyncState) -> bool:
    return bool(state.running.commits or state.progress)


def _describe_progress(config: Config, state: SyncState, revisions: _Revisions) -> str:
    """Return a colon and the running sync's message, if it is known to be the target's own."""
    if state.progress and (revisions.is_own or deploys_to_target(config, state)):
        return f": {printable(state.progress, _MAX_MESSAGE_LENGTH).rstrip('.')}"
    return ""


class _Revisions:
    """Recognizes a commit in a reconciler's status. The step remembers enough that polls need no fetch."""

    def __init__(self, work: Work, step: DeploymentStep, change: Change, commit: str) -> None:
        self.work, self.step, self.change, self.commit = work, step, change, commit

    @property
    def is_own(self) -> bool:
        """Whether the reconciler has applied an earlier commit of the branch."""
        return bool(self.step.record.get("follows_branch"))

    def find(self, revision: Revision) -> str:
        """Return the commit, or the later one, that the revision stands for."""
        if expected := self._get_expected_values():
            reconciler = RECONCILERS[self.change.config.reconciler]
            header = {"apiVersion": reconciler.api_version, "kind": expected["kind"]}
            found = find_declarations([header | {"spec": revision.spec}] if revision.spec else [])
            is_same = found and self._digest(found[0], expected["variables"]) == expected["digest"]
            return self.commit if is_same else ""
        return self._find_descendant(revision.commits)

    def _get_expected_values(self) -> dict[str, Any]:
        """If the commit edits the reconciler itself, its values identify the commit.

        Its status then names a chart version, or a commit that it may have read before the new values.
        """
        config = self.change.config
        if config.format != "helm" or config.reconciler not in _KINDS:
            return {}
        if "expected_values" not in self.step.record:
            layout, expected = self.change.open(self.change.clone.fetch_commit(self.commit)), {}
            namespace, _, name = config.reconciler_name.partition("/")
            if isinstance(layout, HelmObject):
                own = layout.declaration
                identity = (own.kind, own.namespace or namespace, own.name)
                if identity == (_KINDS[config.reconciler], namespace, name):
                    leaves = iter_leaves(own.read_values())
                    variables = [format_path(path) for path, value in leaves if "${" in str(value)]
                    digest = self._digest(own, variables)
                    expected = {"kind": own.kind, "variables": variables, "digest": digest}
            self.work.remember(self.step, expected_values=expected)
        return dict(self.step.record["expected_values"])

    def _digest(self, declaration: Declaration, variables: list[str]) -> str:
        """Flux substitutes variables, and the API server may drop empty values."""
        leaves = {
            format_path(path): int(value)
            if isinstance(value, float) and value.is_integer()
            else value
            for path, value in iter_leaves(declaration.read_values())
            if value not in (None, {}, [])
        }
        prefixes = tuple(f"{path}." for path in variables)
        kept = sorted(
            [path, repr(value)]
            for path, value in leaves.items()
            if not f"{path}.".startswith(prefixes)
        )
        return keyed_digest(get_digest_key(self.change.request.environment_id), kept)

    def _find_descendant(self, revisions: list[str]) -> str:
        if any(self.commit.startswith(revision) for revision in revisions):
            return self.commit
        clone, others = self.change.clone, self.step.record.get("other_revisions", [])
        if unknown := [revision for revision in revisions if revision not in others]:
            clone.fetch(self.change.config.branch, history=True)
            resolved = list(filter(None, map(clone.resolve, unknown)))
            for revision in resolved:
                if clone.contains(revision, self.commit):
                    return revision
            is_own = self.is_own or bool(resolved)
            self.work.remember(
                self.step, other_revisions=[*others, *unknown], follows_branch=is_own
            )
        return ""
