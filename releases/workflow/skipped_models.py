"""Record that a model version was not requested automatically, and keep its owner's task current."""

from collections.abc import Sequence

from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.errors import DomainError
from catalog.models import ArtifactKind, ArtifactVersion, get_system_user
from models_registry.models import ModelVersion
from releases.audit_events import ReleaseEvent
from releases.errors import AlreadyRequested, IncompatibleModel
from releases.models import ModelCandidate


def skip_version(version: ModelVersion, error: DomainError, *, assigns_task: bool = True) -> None:
    """Repeating it changes nothing. The caller has locked an environment of the project."""
    candidate, _ = ModelCandidate.objects.get_or_create(version=version)
    is_incompatible = isinstance(error, IncompatibleModel)
    is_repeated = bool(candidate.skip_reason) and candidate.is_incompatible == is_incompatible
    candidate.skip_reason, candidate.is_incompatible = error.message, is_incompatible
    has_task = assigns_task and not is_repeated and not isinstance(error, AlreadyRequested)
    if has_task:
        earlier = ModelCandidate.objects.filter(
            version__model=version.model_id, is_incompatible=is_incompatible
        )
        earlier.exclude(task_since=None).update(task_since=None)
        candidate.task_since = timezone.now()
    candidate.save()
    if not is_repeated:
        record(
            ReleaseEvent.MODEL_REQUEST_SKIPPED,
            subject=version,
            by=get_system_user(),
            why=error.message,
            has_task=has_task,
        )


def skip_if_incompatible(error: DomainError) -> None:
    """Give the owner a task if this is why a later automatic request could not be opened."""
    if isinstance(error, IncompatibleModel):
        skip_version(ModelVersion.objects.get(pk=error.version_id), error)


def close_tasks(versions: Sequence[ArtifactVersion], *, is_automatic: bool) -> None:
    """A request ends the task of its own version. One that someone submits also ends earlier ones."""
    for version in (row for row in versions if row.artifact.kind == ArtifactKind.MODEL):
        ended = Q(version__artifact_version=version)
        if not is_automatic:
            ended = Q(
                version__model__artifact=version.artifact_id,
                version__artifact_version__lte=version.pk,
            )
        ModelCandidate.objects.filter(ended).exclude(task_since=None).update(task_since=None)
