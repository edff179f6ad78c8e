"""Record deployments and retirements in their environment's history of states.

The same code records a new deployment, those of a 0.6.0 process, and those from before the upgrade.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from django.contrib.postgres.expressions import ArraySubquery
from django.db import transaction
from django.db.models import F, OuterRef, QuerySet

from catalog.models import Artifact, ArtifactKind
from common.db.compiled_query import compiled_query
from deployments.delivery.references import SCHEMES
from deployments.models import Deployment, DeploymentState, DeploymentStep, StepState, StepType
from releases.models import ArtifactRetirement, AttemptOutcome, ReleaseItem
from releases.state_history.writer import Attempt, HistoryWriter

BATCH_SIZE: Final = 500
_STARTED: Final = (StepState.DONE, StepState.FAILED)


@transaction.atomic(savepoint=False)
def record_history(environment_id: int) -> None:
    """Add what the history lacks. Call it in the transaction that starts, ends or retires something."""
    writer = HistoryWriter(environment_id)
    retirements = _load_retirements(environment_id)
    while True:
        deployments = _load_deployments(environment_id, writer.next_deployment_id)
        for attempt in _build_attempts(deployments):
            while retirements and retirements[0].retired_at < attempt.started_at:
                writer.add_retirement(retirements.pop(0))
            writer.add_attempt(attempt)
        if len(deployments) < BATCH_SIZE:
            break
        writer.save()
    for retirement in retirements:
        writer.add_retirement(retirement)
    writer.save()


def get_outcome(state: str, steps: Sequence[DeploymentStep]) -> AttemptOutcome:
    """Return what a deployment in this state has left at the destination."""
    if state == DeploymentState.SUCCEEDED:
        return AttemptOutcome.SUCCEEDED
    if state not in {DeploymentState.FAILED, DeploymentState.ERRORED}:
        return AttemptOutcome.RUNNING
    started = {step.verb for step in steps if step.state in _STARTED} - {StepType.PLAN}
    if state == DeploymentState.ERRORED:
        return AttemptOutcome.UNKNOWN if started else AttemptOutcome.RESTORED
    if any(step.verb == StepType.ROLL_BACK and step.state != StepState.DONE for step in steps):
        return AttemptOutcome.UNKNOWN
    return AttemptOutcome.FAILED if StepType.ATTEST in started else AttemptOutcome.RESTORED


def _build_attempts(deployments: Sequence[Deployment]) -> Iterator[Attempt]:
    steps, items = defaultdict(list), defaultdict(list)
    for step in _load_steps([row.pk for row in deployments]):
        steps[step.deployment_id].append(step)
    for item in _load_items([row.change_request.release_id for row in deployments]):
        items[item.release_id].append(item)
    for row in deployments:
        yield _build_attempt(row, steps[row.pk], items[row.change_request.release_id])


def _build_attempt(
    deployment: Deployment, steps: Sequence[DeploymentStep], items: Sequence[ReleaseItem]
) -> Attempt:
    request = deployment.change_request
    artifacts = [item.artifact_version.artifact for item in items]
    return Attempt(
        deployment_id=deployment.pk,
        request=request,
        outcome=get_outcome(deployment.state, steps),
        started_at=deployment.started_at,
        finished_at=deployment.finished_at,
        items=items,
        skipped={row.pk for row in artifacts if _was_skipped(row, deployment, steps)},
        commit=request.commit or _get_build_commit(items),
        ran_scripts=any(step.verb == StepType.ATTEST for step in steps),
        dropped=vars(deployment)["dropped"],
    )


def _was_skipped(
    artifact: Artifact, deployment: Deployment, steps: Sequence[DeploymentStep]
) -> bool:
    request = deployment.change_request
    if artifact.pk in request.not_applied:
        return True
    if request.deployed_at and request.delivery is None and artifact.kind in SCHEMES:
        return False  # before 0.6.0, moving its alias counted as applying a model
    if any(artifact.name in step.record.get("skipped", ()) for step in steps):
        return True
    # Before 0.6.0, a Kubernetes target listed only what it did apply.
    has_list = any(step.verb == StepType.VERIFY and "artifacts" in step.record for step in steps)
    is_listed = any(
        artifact.name in step.record.get(key, ())
        for step in steps
        for key in ("artifacts", "uncompared")
    )
    return has_list and not is_listed and artifact.kind != ArtifactKind.IMAGE


def _get_build_commit(items: Sequence[ReleaseItem]) -> str:
    """Return the commit of the newest build, as ``releases.contents.deploy_commit`` chooses it."""
    for item in items:
        if item.artifact_version.commit and not vars(item)["model_version_id"]:
            return item.artifact_version.commit
    return ""


@compiled_query("change_request")
def _load_deployments(environment_id: int, first_id: int) -> QuerySet[Deployment]:
    deployments = Deployment.objects.filter(environment=environment_id)
    dropped = deployments.filter(replaced_by=OuterRef("pk")).order_by().values("pk")
    request_fields = (
        "kind", "release", "commit", "helm_values", "imported", "not_applied", "delivery", "deployed_at",
    )  # fmt: skip
    rows = deployments.filter(pk__gte=first_id).only(
        "state", "started_at", "finished_at", *map("change_request__{}".format, request_fields)
    )
    return rows.annotate(dropped=ArraySubquery(dropped)).order_by("pk")[:BATCH_SIZE]


@compiled_query()
def _load_steps(deployment_ids: list[int]) -> QuerySet[DeploymentStep]:
    return DeploymentStep.objects.filter(deployment__in=deployment_ids).order_by()


@compiled_query("artifact_version", "artifact_version__artifact")
def _load_items(release_ids: list[int]) -> QuerySet[ReleaseItem]:
    """Load the items, newest version first."""
    items = ReleaseItem.objects.filter(release__in=release_ids).order_by("-artifact_version_id")
    return items.annotate(model_version_id=F("artifact_version__model_version__id"))


@compiled_query()
def _load_retirements(environment_id: int) -> QuerySet[ArtifactRetirement]:
    retirements = ArtifactRetirement.objects.filter(environment=environment_id, state=None)
    return retirements.order_by("retired_at")
