"""State transitions that end or roll back a deployment, together with its change request and events.

Actions call these inside their own transaction, on a deployment from
``Deployment.objects.lock_with_request``.
"""

from datetime import timedelta

from django.db.models import Q, QuerySet
from django.utils import timezone

from audit.recording.record import record
from catalog.models import get_system_user
from catalog.workers.enqueue import RECHECK_PROJECT_TASK, enqueue_task
from common.db.compiled_query import compiled_query
from common.long_polls.channels import get_request_channel, publish_on_commit
from deployments.audit_events import DeploymentEvent
from deployments.delivery.plan import Delivery
from deployments.executors.work import sanitize_message
from deployments.findings.kinds.gate_regression import KIND as GATE_REGRESSION
from deployments.findings.kinds.manual_fix import KIND as MANUAL_FIX
from deployments.findings.kinds.retired_model import KIND as RETIRED_MODEL
from deployments.findings.kinds.rollback_unavailable import KIND as NOT_TAKEN_BACK
from deployments.findings.manual_fixes import close_if_replaced
from deployments.findings.transitions import close_finding
from deployments.inventory.table import SYNC_FINDINGS_TASK
from deployments.lifecycle.observed_bindings import store_observed_bindings
from deployments.lifecycle.queue import enqueue_auto_rollback, enqueue_next_deployment
from deployments.lifecycle.setup_protection import protect_after_setup
from deployments.lifecycle.state_history import get_outcome, record_history
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import (
    OPEN_STEPS,
    Deployment,
    DeploymentState,
    DeploymentStep,
    StepState,
    StepType,
)
from deployments.models.deployment import load_steps
from models_registry.models import Finding
from models_registry.models.finding import VULNERABILITY_KIND
from models_registry.sync.aliases import queue_alias_updates
from releases.changes.auto_promotion import queue_auto_promotion
from releases.changes.reevaluation import (
    mark_dependents_for_evaluation,
    mark_environment_for_evaluation,
)
from releases.models import ChangeRequest
from releases.models.environment_state import UNCERTAIN_OUTCOMES
from releases.policy.baselines.effective import get_evaluated_policy
from releases.states import ChangeRequestState
from releases.workflow import transitions

ROLLBACK_TIMEOUT = timedelta(minutes=5)
"""The minimum time allowed for a rollback, however close the deployment is to its deadline."""
_CHECK_LIVE_STATE = "The release may be partly deployed, so check what is running."


def mark_succeeded(deployment: Deployment, *, summary: str) -> None:
    """End the deployment as succeeded. ``summary`` describes what was verified or reported."""
    change_request, system_user = deployment.change_request, get_system_user()
    if change_request.state == ChangeRequestState.DEPLOYING:
        transitions.mark_verifying(change_request, by=system_user)
    steps = load_steps(deployment.pk)
    delivery = Delivery.from_steps(steps)
    if skipped := {name for step in steps for name in step.record.get("skipped", ())}:
        summary += _record_not_applied(change_request, skipped, delivery)
    _close(deployment, DeploymentState.SUCCEEDED)
    store_observed_bindings(deployment, steps)
    _settle_findings(deployment)
    record(DeploymentEvent.SUCCEEDED, subject=deployment, by=system_user)
    transitions.mark_deployed(change_request, by=system_user, what=sanitize_message(summary))
    queue_alias_updates(
        deployment.environment,
        change_request.release_id,
        change_request=change_request.number,
        excluded=delivery.contradicted,
    )
    protect_after_setup(change_request.project_id)
    if not change_request.imported:
        queue_auto_promotion(change_request)
    mark_environment_for_evaluation(deployment.environment_id)  # it has a new champion
    mark_dependents_for_evaluation(change_request)
    enqueue_next_deployment(deployment.environment_id)


def _record_not_applied(
    change_request: ChangeRequest, skipped: set[str], delivery: Delivery
) -> str:
    """Store the items that the deployment left out, and return the end of its summary.

    An unchanged item counts only if a workload names another version.
    """
    deployed = [run.version_id for run in get_deployed_state(change_request.environment_id).applied]
    is_left_out = Q(artifact__name__in=skipped) & ~Q(pk__in=deployed)
    versions = change_request.release.artifact_versions.select_related("artifact").filter(
        is_left_out | Q(artifact__name__in=delivery.contradicted)
    )
    change_request.not_applied = sorted(version.artifact_id for version in versions)
    change_request.save(update_fields=["not_applied"])
    names = ", ".join(sorted(map(str, versions)))
    return f". Not applied: {names}" if names else ""


def _settle_findings(deployment: Deployment) -> None:
    """Close, or have a worker recheck, the findings about earlier versions."""
    findings = _load_earlier_findings(deployment.environment_id)
    for finding in findings:
        if finding.kind == NOT_TAKEN_BACK.name:
            close_finding(finding, "A later deployment succeeded.")
        elif finding.kind == MANUAL_FIX.name:
            close_if_replaced(finding, deployment.environment_id)
    kinds = {finding.kind for finding in findings}
    if VULNERABILITY_KIND in kinds:
        enqueue_task(SYNC_FINDINGS_TASK, deployment.change_request.project_id)
    if kinds - {NOT_TAKEN_BACK.name, MANUAL_FIX.name, VULNERABILITY_KIND}:
        enqueue_task(RECHECK_PROJECT_TASK, deployment.change_request.project_id)


@compiled_query()
def _load_earlier_findings(environment_id: int) -> QuerySet[Finding]:
    kinds = [
        NOT_TAKEN_BACK.name,
        GATE_REGRESSION.name,
        RETIRED_MODEL.name,
        MANUAL_FIX.name,
        VULNERABILITY_KIND,
    ]
    return Finding.objects.unsettled().filter(environment=environment_id, kind__in=kinds)


def may_have_applied(deployment: Deployment) -> bool:
    """Return whether a change may have been applied to the cluster."""
    return bool(_applied_steps(deployment))


def prepare_rollback(deployment: Deployment, *, why: str) -> None:
    """Prepare the rollback. The caller saves the deployment.

    Adds a step for each workload whose apply succeeded or has an unknown result.
    """
    applied = _applied_steps(deployment)
    deployment.reason = sanitize_message(why)
    publish_on_commit(get_request_channel(deployment.change_request_id))  # the verdict shows it
    deployment.tries = 0
    deployment.give_up_at = max(deployment.give_up_at, timezone.now() + ROLLBACK_TIMEOUT)
    close_open_steps(deployment, why)
    last = deployment.steps.count()
    DeploymentStep.objects.bulk_create(
        DeploymentStep(
            deployment=deployment,
            position=last + number,
            verb=StepType.ROLL_BACK,
            workload=step.workload,
            title=f"Roll back {step.workload} to the previous version",
        )
        for number, step in enumerate(applied, start=1)
    )
    record(
        DeploymentEvent.ROLLBACK_STARTED,
        subject=deployment,
        by=get_system_user(),
        outcome="failure",
        why=deployment.reason,
    )


def _applied_steps(deployment: Deployment) -> list[DeploymentStep]:
    states = [StepState.DONE, StepState.RUNNING]
    return list(deployment.steps.filter(verb=StepType.APPLY, state__in=states))


def mark_failed(deployment: Deployment, *, why: str, comment: str = "") -> None:
    """End the deployment as failed.

    Args:
        why: written to the audit log, so it must not contain personal data.
        comment: a comment from a user or executor. It is displayed but not written to the
            audit log.
    """
    why, system_user = sanitize_message(why), get_system_user()
    reason = sanitize_message(f"{why} {comment}")
    close_open_steps(deployment, reason)
    if get_outcome(DeploymentState.FAILED, load_steps(deployment.pk)) in UNCERTAIN_OUTCOMES:
        why, reason = (f"{text.removesuffix('.')}. {_CHECK_LIVE_STATE}" for text in (why, reason))
    _close(deployment, DeploymentState.FAILED, reason=reason)
    _queue_auto_rollback(deployment)
    record(DeploymentEvent.FAILED, subject=deployment, by=system_user, outcome="failure", why=why)
    end = transitions.mark_aborted if deployment.by_freeze else transitions.mark_failed
    end(deployment.change_request, by=system_user, why=why)
    mark_environment_for_evaluation(deployment.environment_id)
    enqueue_next_deployment(deployment.environment_id)


def mark_errored(deployment: Deployment, *, why: str) -> None:
    """End the deployment as errored, which means its outcome is unknown."""
    why, system_user = sanitize_message(why), get_system_user()
    was_rolling_back = bool(deployment.reason)  # an outage alone does not trigger a rollback
    close_open_steps(deployment, why)
    _close(deployment, DeploymentState.ERRORED, reason=why)
    if was_rolling_back:
        _queue_auto_rollback(deployment)
    record(DeploymentEvent.ERRORED, subject=deployment, by=system_user, outcome="error", why=why)
    transitions.mark_errored(deployment.change_request, by=system_user, why=why)
    mark_environment_for_evaluation(deployment.environment_id)
    enqueue_next_deployment(deployment.environment_id)


def start_external_step(deployment: Deployment) -> None:
    """Mark the step of a pipeline, user or webhook receiver as running, unless a worker already has.

    They do not wait for the worker, so they can end first.
    """
    deployment.steps.filter(verb=StepType.ATTEST, state=StepState.PENDING).update(
        state=StepState.RUNNING, started_at=deployment.started_at
    )


def close_open_steps(deployment: Deployment, why: str) -> None:
    """Mark running steps as failed and pending steps as skipped."""
    now = timezone.now()
    steps = deployment.steps
    if deployment.change_request.run_cleared_at:
        start_external_step(deployment)
    steps.filter(state=StepState.RUNNING).update(
        state=StepState.FAILED, sentence=sanitize_message(why), finished_at=now
    )
    steps.filter(state__in=OPEN_STEPS).update(state=StepState.SKIPPED, finished_at=now)


def _queue_auto_rollback(deployment: Deployment) -> None:
    """Queue an automatic rollback request if verification failed and the policy enables it."""
    if deployment.stopped_at:  # it is the rollback of the user who stopped it
        enqueue_auto_rollback(deployment.pk)
        return
    evaluated = get_evaluated_policy(deployment.change_request)
    if deployment.by_freeze or evaluated is None:
        return
    policy = evaluated.for_change_kind(deployment.change_request.kind)
    failed = deployment.steps.filter(verb=StepType.VERIFY, state=StepState.FAILED)
    if policy.rolls_back_automatically and failed.exists():
        deployment.is_to_take_back = True
        deployment.save(update_fields=["is_to_take_back"])
        enqueue_auto_rollback(deployment.pk)


def _close(deployment: Deployment, state: DeploymentState, *, reason: str = "") -> None:
    deployment.state = state
    deployment.reason = reason
    deployment.finished_at = timezone.now()
    deployment.lease_until = deployment.finished_at
    deployment.try_again_at = None
    deployment.callback_digest = ""
    deployment.save()
    record_history(deployment.environment_id)
