"""Determine which deployed artifact an alert is about."""

from typing import Final

from django.db.models import Min, Q, Subquery

from catalog.errors import InvalidState
from catalog.models import Artifact, ArtifactKind, Environment
from deployments.models import Deployment, DeploymentState, StepType, WorkloadBinding
from deployments.models.deployment import DeploymentQuerySet
from deployments.observation.model_references import load_watched_locations
from integrations.alerts.models import Reaction, Signal
from models_registry.models import RegisteredModel
from releases.history import DeployedChange, DeploymentHistory
from releases.history.rollback_plans import RollbackPlan

ARTIFACT_LABEL: Final = "gatehouse_artifact"
MODEL_LABELS: Final = ("model_name", "model")
WORKLOAD_LABELS: Final = (
    "deployment", "statefulset", "daemonset", "cronjob", "rollout", "inferenceservice",
    "kube_deployment", "kube_stateful_set", "kube_daemon_set", "kube_cronjob", "destination_workload",
)  # fmt: skip
"""Workload names as kube-state-metrics, Datadog and Istio label them."""


def find_alert_subject(
    alert: Signal, environment: Environment, timeline: DeploymentHistory
) -> Artifact | None:
    """Return the deployed artifact that the alert's labels name; None if they name no subject.

    Raises:
        InvalidState: the labels do not identify exactly one deployed artifact.
    """
    artifacts = Artifact.objects.filter(project=environment.project_id)
    deployed = [artifact for artifact in artifacts if timeline.current_digest(artifact.pk)]
    bindings = WorkloadBinding.objects.filter(target__environment=environment)
    labels = [ARTIFACT_LABEL]
    if any(artifact.kind == ArtifactKind.MODEL for artifact in deployed):
        labels += MODEL_LABELS
    if bindings.exists():
        labels += WORKLOAD_LABELS
    label = next((label for label in labels if alert.labels.get(label)), None)
    if label is None:
        return None
    name = alert.labels[label]
    condition = Q() if label in WORKLOAD_LABELS else Q(pk__in=artifacts.named(name))
    if label != ARTIFACT_LABEL:
        condition |= Q(pk__in=bindings.filter(workload=name).values("artifact"))
    if label in MODEL_LABELS:
        condition |= Q(pk__in=RegisteredModel.objects.filter(name=name).values("artifact"))
    matches = [artifact for artifact in artifacts.filter(condition) if artifact in deployed]
    if len(matches) != 1:
        raise InvalidState(
            f"No automatic reaction: the label {label}={name} does not identify one artifact deployed "
            f"in {environment.name}. Set the label {ARTIFACT_LABEL} to the artifact's name."
        )
    if label not in WORKLOAD_LABELS:
        return matches[0]
    # A workload also runs the models in its variables, so the alert is about whichever changed last.
    locations = load_watched_locations(environment.target)
    own = matches + [
        artifact
        for artifact in deployed
        if any(location.name == name for location in locations.get(artifact.name, ()))
    ]
    last = timeline.last_change(artifact.pk for artifact in own)
    return next(artifact for artifact in own if timeline.last_change([artifact.pk]) is last)


def get_subject_deployments(
    environment: Environment, subject: Artifact | None
) -> DeploymentQuerySet:
    """Return the deployments that contain the subject; all of them if there is no subject."""
    deployments = Deployment.objects.filter(environment=environment)
    if subject is None:
        return deployments
    return deployments.filter(change_request__release__artifact_versions__artifact=subject)


def check_alert_timing(
    alert: Signal, environment: Environment, timeline: DeploymentHistory, subject: Artifact | None
) -> None:
    """Check that the alert started while the subject's current content was deployed.

    Raises:
        InvalidState: it started under other content, or during a rollout when it could be either.
    """
    change = timeline.last_change(None if subject is None else [subject.pk])
    if change is None:
        return
    deployments = get_subject_deployments(environment, subject)
    # From its verification on, a deployment has replaced all of the previous content.
    rolled_out = deployments.filter(change_request=change.number, steps__verb=StepType.VERIFY)
    live_since = rolled_out.aggregate(at=Min("steps__started_at"))["at"] or change.deployed_at
    if not alert.started_at.microsecond:  # the monitor reports whole seconds
        live_since = live_since.replace(microsecond=0)
    if alert.started_at < live_since:
        raise InvalidState(
            f"No automatic reaction: the alert started on {alert.started_at:%Y-%m-%d %H:%M:%S} UTC, "
            f"before {change.label} deployed the current content."
        )
    unsuccessful = deployments.filter(
        state__in=[DeploymentState.FAILED, DeploymentState.ERRORED],
        started_at__lte=alert.started_at,
        finished_at__gte=alert.started_at,
    ).first()
    if unsuccessful is not None:
        raise InvalidState(
            f"No automatic reaction: the alert started during CR-{unsuccessful.change_request_id}, "
            "which did not deploy successfully."
        )


def check_rollback_target(
    plan: RollbackPlan, environment: Environment, change: DeployedChange, subject: Artifact | None
) -> None:
    """Check that ``change`` did not replace the release while an alert was firing under it.

    Raises:
        InvalidState: it did, so the change may be the fix and the release the problem.
    """
    alerts = Signal.objects.filter(
        Q(ended_at=None) | Q(ended_at__gte=change.deployed_at),
        environment=environment,
        source__reaction=Reaction.ROLLBACK,
        started_at__range=(plan.since, change.deployed_at),
    )
    # An alert that started during the rollout of the change says nothing about the release before it.
    rollout = Deployment.objects.filter(change_request=change.number).values("started_at")[:1]
    for alert in alerts.filter(started_at__lt=Subquery(rollout)):
        if subject is None or alert.labels.get(ARTIFACT_LABEL, subject.name) in {
            subject.name,
            subject.display_name,
        }:
            raise InvalidState(
                f"No automatic rollback: the alert “{alert.title}” was firing under "
                f"{plan.name} when {change.label} replaced it. Choose a release to roll back to."
            )
