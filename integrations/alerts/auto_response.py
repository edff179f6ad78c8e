"""Request a rollback or retraining in response to an alert. Policies and approvals still apply."""

from django.db import transaction

from catalog.db.locking import lock_row
from catalog.errors import DomainError, InvalidState
from catalog.models import Artifact, ArtifactKind, Environment, get_system_user
from deployments.live_state.rollback import get_active_pin
from integrations.alerts.models import Reaction, Signal
from integrations.alerts.reactions.cancellation import cancel_reaction
from integrations.alerts.reactions.subject import (
    ARTIFACT_LABEL,
    check_alert_timing,
    check_rollback_target,
    find_alert_subject,
    get_subject_deployments,
)
from models_registry.actions.request_retraining import open_retraining_request
from models_registry.models import RegisteredModel, RetrainingRequest
from releases.actions.composed_releases import get_or_compose_rollback
from releases.actions.submit_automatically import RequestCause, open_automatic_request
from releases.changes.lock_waiters import mark_as_urgent
from releases.history import DeployedChange, DeploymentHistory
from releases.history.rollback_planner import find_next_to_undo, plan_rollback
from releases.history.rollback_plans import RollbackPlan
from releases.models import ChangeKind, ChangeRequest


@transaction.atomic(durable=True)
def react_to_alert(alert_id: int) -> None:
    """Open the request that the alert's source is configured for. Safe to repeat.

    The request and its link to the alert are committed together, so closing the alert always finds
    it.
    """
    due = Signal.objects.open().filter(pk=alert_id, is_due=True)
    environment = Environment.objects.filter(signals__in=due).first()
    if environment is None:
        return
    mark_as_urgent()
    environment = lock_row(environment)
    alert = due.select_for_update(of=("self",), no_key=True).select_related("source").first()
    if alert is None:
        return
    alert.is_due = False
    try:
        with transaction.atomic():
            alert.consequence = _run_reaction(alert, environment)
    except DomainError as error:
        alert.consequence = error.message
    alert.save(update_fields=["is_due", "consequence", "change_request", "retraining"])


@transaction.atomic(durable=True)
def cancel_outdated_retraining(alert_id: int) -> None:
    """Withdraw a waiting retraining request if the model version that caused the alert was replaced."""
    rows = Signal.objects.select_for_update(of=("self",), no_key=True)
    alert = rows.select_related("environment").get(pk=alert_id)
    if alert.environment is None or alert.retraining is None:
        return
    subject = alert.retraining.model.artifact
    timeline = DeploymentHistory.load(alert.environment.pk)
    change = timeline.last_change([subject.pk])
    if change is not None and change.deployed_at > alert.retraining.requested_at:
        cancel_reaction(alert, reason=f"{change.label} replaced the model that caused the alert.")
        alert.retraining = None
        alert.save(update_fields=["consequence", "retraining"])


def _run_reaction(alert: Signal, environment: Environment) -> str:
    timeline = DeploymentHistory.load(environment.pk)
    subject = find_alert_subject(alert, environment, timeline)
    is_rollback = alert.source.reaction == Reaction.ROLLBACK
    if subject is None and not is_rollback:
        subject = _get_only_deployed_model(environment, timeline)
    in_progress = get_subject_deployments(environment, subject).unfinished().first()
    if in_progress is not None:
        alert.is_due = True  # the sweep tries again
        return f"Waiting for the deployment of CR-{in_progress.change_request_id} to finish."
    check_alert_timing(alert, environment, timeline, subject)
    if is_rollback:
        return _request_rollback(alert, environment, timeline, subject)
    return _request_retraining(alert, subject)


def _request_rollback(
    alert: Signal, environment: Environment, timeline: DeploymentHistory, subject: Artifact | None
) -> str:
    change = find_next_to_undo(timeline, subject.pk if subject else None)
    if earlier := _find_earlier_rollback(environment, timeline, subject, change):
        return (
            f"No automatic rollback: {earlier.label} was already a rollback. Roll back further "
            "manually if needed."
        )
    plan = plan_rollback(timeline, only=change) if change else None
    if plan is None or change is None or not _is_safe_without_person(plan, change, subject):
        raise InvalidState(
            f"No automatic rollback: {environment.name} has no earlier healthy release that "
            "reverts only the change that the alert is about."
        )
    check_rollback_target(plan, environment, change, subject)
    release = get_or_compose_rollback(plan, environment)
    system_user = get_system_user()
    automatic = ChangeRequest.objects.open().filter(
        environment=environment, release=release, requested_by=system_user, takes_back=None
    )
    rollback = automatic.select_for_update(no_key=True).first() or open_automatic_request(
        plan,
        environment,
        _get_cause(alert),
        kind=ChangeKind.ROLLBACK,
        reason=_format_reason(alert),
    )
    alert.change_request = rollback
    return f"Rollback requested in {rollback.label}."


def _find_earlier_rollback(
    environment: Environment,
    timeline: DeploymentHistory,
    subject: Artifact | None,
    change: DeployedChange | None,
) -> DeployedChange | None:
    """Return the rollback that was the last thing to happen to the subject or to a pinned environment."""
    if change and not change.succeeded:
        return None
    last = timeline.last_change([subject.pk] if subject else None)
    if last and last.kind == ChangeKind.ROLLBACK:
        return last
    current = timeline.current
    if current is None:
        return None
    # The rollback of an unsuccessful attempt changes no digest.
    latest = current.sources[subject.pk] if subject else current.after
    for attempt in timeline.attempts:
        if attempt.number == latest.undoes and (subject is None or subject.pk in attempt.items):
            return latest
    pin = get_active_pin(environment)
    return current.after if pin and pin.change_request_id == current.after.number else None


def _is_safe_without_person(
    plan: RollbackPlan, change: DeployedChange, subject: Artifact | None
) -> bool:
    """Return whether the plan restores the subject, and nothing that was rolled back."""
    restored = plan.changed if change.succeeded else plan.artifact_ids
    return not plan.rolled_back_by and (subject is None or subject.pk in restored)


def _get_only_deployed_model(environment: Environment, timeline: DeploymentHistory) -> Artifact:
    artifacts = Artifact.objects.filter(project=environment.project_id, kind=ArtifactKind.MODEL)
    deployed = [artifact for artifact in artifacts if timeline.current_digest(artifact.pk)]
    if len(deployed) != 1:
        raise InvalidState(
            f"No automatic retraining: {len(deployed)} models are deployed in {environment.name} and "
            f"the alert names none. Set the label {ARTIFACT_LABEL} to the model's name."
        )
    return deployed[0]


def _request_retraining(alert: Signal, subject: Artifact | None) -> str:
    model = RegisteredModel.objects.filter(artifact=subject).first()
    if model is None:
        raise InvalidState(
            f"No automatic retraining: {subject} is not a model in a model registry."
        )
    system_user, model = _get_cause(alert).get_actor(), lock_row(model)
    automatic = RetrainingRequest.objects.open().filter(model=model, requested_by=system_user)
    alert.retraining = automatic.select_for_update(no_key=True).first() or open_retraining_request(
        model, reason=_format_reason(alert), for_monitor=True, by=system_user
    )
    return f"Retraining requested for {model.name}."


def _get_cause(alert: Signal) -> RequestCause:
    return RequestCause(alert.caused_by, alert.confirmation_ids)


def _format_reason(alert: Signal) -> str:
    return f"Alert from {alert.source.name}: {alert.title}"
