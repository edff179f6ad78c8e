"""The effects of a submission outside its own request."""

from collections.abc import Sequence
from typing import Any

from audit.recording.record import record
from catalog.models import ArtifactKind, User, UserKind
from models_registry.models import ModelVersion
from models_registry.sync.metric_updates import schedule_metric_refresh
from releases.audit_events import ReleaseEvent
from releases.contents.version_changes import VersionChange
from releases.context.change import ChangeContext
from releases.models import AutoPromotion, ChangeRequest
from releases.states import ChangeRequestState
from releases.workflow.automatic_requests import supersede_automatic_requests
from releases.workflow.replaced_requests import supersede_earlier_builds
from releases.workflow.skipped_models import close_tasks


def record_submission(
    request: ChangeRequest, promotion: AutoPromotion | None, predecessors: Sequence[int]
) -> None:
    origin: dict[str, Any] = {"promoted_from": promotion.source_id} if promotion else {}
    origin |= {"inherits_from": predecessors} if predecessors else {}
    record(
        ReleaseEvent.SUBMITTED,
        subject=request,
        by=request.requested_by,
        private={"reason": request.reason},
        after=str(ChangeRequestState.SUBMITTED),
        kind=request.kind,
        **({"incident": request.incident} if request.incident else {}),
        **origin,
        release=request.release.version,
        content_digest=request.release.content_digest,
        environment=request.environment.name,
    )


def end_obsolete_work(context: ChangeContext, *, by: User) -> None:
    """End the requests and tasks that the new request makes obsolete."""
    supersede_earlier_builds(context.change_request, by=by)
    supersede_automatic_requests(context.change_request, context.versions, by=by)
    close_tasks(context.versions, is_automatic=by.kind == UserKind.SYSTEM)


def refresh_model_metrics(steps: Sequence[VersionChange]) -> None:
    """Queue a read of the requested models and prompts, and of their champions."""
    versions = [
        version.pk
        for step in steps
        if step.to.artifact.kind in {ArtifactKind.MODEL, ArtifactKind.PROMPT}
        for version in (step.to, *(deployed.version for deployed in step.present))
    ]
    if versions:
        schedule_metric_refresh(ModelVersion.objects.filter(artifact_version__in=versions))
