"""Restore a Helm release after its deployment has failed. No hooks run, so every call can be repeated."""

from collections.abc import Callable
from functools import partial
from typing import Final

from deployments.audit_events import DeploymentEvent
from deployments.clients.cluster import ClusterRejected
from deployments.executors.helm.command import HelmFailed, run_helm
from deployments.executors.helm.history import History, Revision, mark_interrupted
from deployments.executors.helm.release import HelmRelease
from deployments.executors.helm.rollout import list_workloads
from deployments.executors.helm.upgrade import find_own_revision, get_apply_options
from deployments.executors.kubernetes.rollout_step import (
    delete_stuck_pods,
    require_rollback_complete,
)
from deployments.executors.kubernetes.timeouts import should_retry
from deployments.executors.port import PermanentError
from deployments.executors.work import WAS_NEW_KEY, Work
from deployments.models import DeploymentStep, StepState, StepType
from deployments.rendering import redact_values

_CHANGED_SINCE: Final = "Someone else has changed it since. Check it with helm history."
_REVISIONS_KEY: Final = "revisions"
"""Step record key: the revisions that this rollback has created."""


def roll_back(work: Work, release: HelmRelease) -> list[str]:
    """Roll back the release, and return the error if that fails."""
    step = work.step(StepType.ROLL_BACK)
    if step.is_open:
        work.begin(step)
        try:
            state = _restore(work, release, step)
        except ClusterRejected as error:
            if should_retry(work, error):
                raise
            work.failed(step, f"The {release} could not be rolled back: {error.message}")
        except PermanentError as error:
            work.failed(step, f"The {release} could not be rolled back: {error.sentence}")
        else:
            work.done(
                step,
                f"{release.name} was rolled back to {state}. The effects of hooks are not undone.",
                event=DeploymentEvent.WORKLOAD_ROLLED_BACK,
                keep_in_mind={WAS_NEW_KEY: work.step(StepType.APPLY).record.get("is_installation")},
                workload=str(release),
                images=state,
            )
    return [step.sentence] if step.state == StepState.FAILED else []


def _restore(work: Work, release: HelmRelease, step: DeploymentStep) -> str:
    history, upgrade = release.read_history(), work.step(StepType.APPLY).record
    failed, latest = find_own_revision(work, history), history.latest
    is_restoring = latest is not None and latest.number in step.record.get(_REVISIONS_KEY, [])
    if (latest.number if latest else 0) == upgrade["revision"] - 1:
        return "its state before the deployment, which Helm had not changed"
    if latest is None or not (latest is failed or is_restoring):
        raise PermanentError(_CHANGED_SINCE)
    if latest.is_pending:
        work.confirm()
        mark_interrupted(release.client, latest)
    if upgrade["is_installation"]:
        if latest.status != "uninstalled":
            _run(work, release, history, ["uninstall", release.name, "--keep-history"])
        return "not installed"
    previous = history.get(upgrade["previous"] or 0)
    if previous is None:
        raise PermanentError("It has no earlier successful revision.")
    if not (is_restoring and latest.status == "deployed"):
        arguments = ["rollback", release.name, str(previous.number), *get_apply_options(previous)]
        _run(work, release, history, arguments, partial(_admit, work, step, latest))
    _wait_for_workloads(work, release, step, previous)
    return f"revision {previous.number}"


def _admit(work: Work, step: DeploymentStep, latest: Revision, revision: Revision) -> None:
    if revision.number != latest.number + 1:
        raise PermanentError(_CHANGED_SINCE)
    work.remember(step, **{_REVISIONS_KEY: [*step.record.get(_REVISIONS_KEY, []), revision.number]})


def _wait_for_workloads(
    work: Work, release: HelmRelease, step: DeploymentStep, previous: Revision
) -> None:
    waited = work.time_since(step, "restored_at")
    for workload in list_workloads(release, previous):
        work.keep()
        status = release.cluster.rollout(workload)
        delete_stuck_pods(work, release.cluster, step, workload, status)
        require_rollback_complete(work, step, status, waited)


def _run(
    work: Work,
    release: HelmRelease,
    history: History,
    arguments: list[str],
    admit: Callable[[Revision], None] | None = None,
) -> None:
    try:
        run_helm(work, release, [*arguments, "--no-hooks"], admit=admit)
    except HelmFailed as error:
        values = {str(item.number): item.record.get("config") for item in history.revisions}
        raise PermanentError(redact_values(error.sentence, values)) from None
