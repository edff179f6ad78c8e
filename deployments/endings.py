"""State transitions that end or roll back a deployment, together with its change request and events.

Actions call these inside their own transaction, on a deployment from
``Deployment.objects.lock_with_request``.
"""

from datetime import timedelta

from django.db.models import Q
from django.utils import timezone

from audit.record import record
from catalog.models import the_portal
from deployments.audit_events import DeploymentEvent
from deployments.executors.work import plain
from deployments.findings.kinds.not_taken_back import KIND as NOT_TAKEN_BACK
from deployments.findings.writing import close_finding
from deployments.models import (
    OPEN_STEPS,
    Deployment,
    DeploymentState,
    DeploymentStep,
    StepState,
    StepVerb,
    WorkloadBinding,
)
from deployments.queue import nudge_next, nudge_to_take_back
from deployments.running import deployments_in_effect
from deployments.setup_protection import protect_after_setup
from models_registry.aliases import order_aliases
from models_registry.models import Finding
from releases import progress
from releases.baselines.effective import evaluated_policy
from releases.marking import mark_for_evaluation
from releases.states import ChangeRequestState

TIME_TO_PUT_BACK = timedelta(minutes=5)
"""The minimum time allowed for a rollback, however close the deployment is to its deadline."""
UNBOUND_SHOWN_FOR = 20
"""The number of deployments after which an unbound artifact is no longer listed as deployed."""


def succeed(deployment: Deployment, *, what: str) -> None:
    """End the deployment as succeeded. ``summary`` describes what was verified or reported."""
    change_request, system_user = deployment.change_request, the_portal()
    if change_request.state == ChangeRequestState.DEPLOYING:
        progress.verify(change_request, by=system_user)
    _close(deployment, DeploymentState.SUCCEEDED)
    _mark_replaced(deployment)
    unresolved = Finding.objects.unsettled().filter(environment=deployment.environment)
    for finding in unresolved.filter(kind=NOT_TAKEN_BACK.name):
        close_finding(finding, "A later deployment succeeded.")
    record(DeploymentEvent.SUCCEEDED, subject=deployment, by=system_user)
    progress.finish(change_request, by=system_user, what=plain(what))
    order_aliases(
        deployment.environment, change_request.release_id, change_request=change_request.number
    )
    protect_after_setup(change_request.project_id)
    mark_for_evaluation(
        Q(environment=deployment.environment_id)
    )  # the environment has a new champion
    nudge_next(deployment.environment_id)


def _mark_replaced(deployment: Deployment) -> None:
    """Mark earlier deployments that are fully replaced. Locked rows are marked next time."""
    environment_id = deployment.environment_id
    bindings = WorkloadBinding.objects.filter(target__environment=environment_id)
    bound = set(bindings.values_list("artifact__name", flat=True))
    succeeded = Deployment.objects.filter(
        environment=environment_id, state=DeploymentState.SUCCEEDED
    )
    newest = list(succeeded.values_list("pk", flat=True)[:UNBOUND_SHOWN_FOR])
    since = newest[-1] if len(newest) == UNBOUND_SHOWN_FOR else 0
    in_effect = deployments_in_effect(environment_id, bound=bound, since=since)
    earlier = Deployment.objects.filter(
        environment=environment_id, replaced_by=None, pk__lt=deployment.pk
    )
    replaced = earlier.exclude(pk__in=in_effect).select_for_update(skip_locked=True, no_key=True)
    Deployment.objects.filter(pk__in=list(replaced.values_list("pk", flat=True))).update(
        replaced_by=deployment.pk
    )


def is_touched(deployment: Deployment) -> bool:
    """Return whether a change may have been applied to the cluster."""
    return bool(_touched(deployment))


def turn_back(deployment: Deployment, *, why: str) -> None:
    """Prepare the rollback. The caller saves the deployment.

    Adds a step for each workload whose apply succeeded or has an unknown result.
    """
    applied = _touched(deployment)
    deployment.reason = plain(why)
    deployment.tries = 0
    deployment.give_up_at = max(deployment.give_up_at, timezone.now() + TIME_TO_PUT_BACK)
    close_open_steps(deployment, why)
    last = deployment.steps.count()
    DeploymentStep.objects.bulk_create(
        DeploymentStep(
            deployment=deployment,
            position=last + number,
            verb=StepVerb.PUT_BACK,
            workload=step.workload,
            title=f"Roll back {step.workload} to the previous version",
        )
        for number, step in enumerate(applied, start=1)
    )
    record(
        DeploymentEvent.PUTTING_BACK,
        subject=deployment,
        by=the_portal(),
        outcome="failure",
        why=deployment.reason,
    )


def _touched(deployment: Deployment) -> list[DeploymentStep]:
    states = [StepState.DONE, StepState.RUNNING]
    return list(deployment.steps.filter(verb=StepVerb.APPLY, state__in=states))


def fail(deployment: Deployment, *, why: str, in_their_words: str = "") -> None:
    """End the deployment as failed.

    Args:
        why: written to the audit log, so it must not contain personal data.
        comment: a comment from a user or executor. It is displayed but not written to the
            audit log.
    """
    why, system_user = plain(why), the_portal()
    reason = plain(f"{why} {in_their_words}")
    _close(deployment, DeploymentState.FAILED, reason=reason)
    close_open_steps(deployment, reason)
    _take_back(deployment)
    record(DeploymentEvent.FAILED, subject=deployment, by=system_user, outcome="failure", why=why)
    end = progress.abort if deployment.by_freeze else progress.fail
    end(deployment.change_request, by=system_user, why=why)
    nudge_next(deployment.environment_id)


def give_up(deployment: Deployment, *, why: str) -> None:
    """End the deployment as errored, which means its outcome is unknown."""
    why, system_user = plain(why), the_portal()
    was_rolling_back = bool(deployment.reason)  # an outage alone does not trigger a rollback
    _close(deployment, DeploymentState.ERRORED, reason=why)
    close_open_steps(deployment, why)
    if was_rolling_back:
        _take_back(deployment)
    record(DeploymentEvent.ERRORED, subject=deployment, by=system_user, outcome="error", why=why)
    progress.give_up(deployment.change_request, by=system_user, why=why)
    nudge_next(deployment.environment_id)


def close_open_steps(deployment: Deployment, why: str) -> None:
    """Mark running steps as failed and pending steps as skipped."""
    now = timezone.now()
    steps = deployment.steps
    steps.filter(state=StepState.RUNNING).update(
        state=StepState.FAILED, sentence=plain(why), finished_at=now
    )
    steps.filter(state__in=OPEN_STEPS).update(state=StepState.SKIPPED, finished_at=now)


def _take_back(deployment: Deployment) -> None:
    """Queue an automatic rollback request if verification failed and the policy enables it."""
    evaluated = evaluated_policy(deployment.change_request)
    if deployment.by_freeze or evaluated is None:
        return
    policy = evaluated.of_kind(deployment.change_request.kind)
    failed = deployment.steps.filter(verb=StepVerb.VERIFY, state=StepState.FAILED)
    if policy.takes_back_by_itself and failed.exists():
        deployment.is_to_take_back = True
        deployment.save(update_fields=["is_to_take_back"])
        nudge_to_take_back(deployment.pk)


def _close(deployment: Deployment, state: DeploymentState, *, reason: str = "") -> None:
    deployment.state = state
    deployment.reason = reason
    deployment.finished_at = timezone.now()
    deployment.lease_until = deployment.finished_at
    deployment.try_again_at = None
    deployment.callback_digest = ""
    deployment.save()
