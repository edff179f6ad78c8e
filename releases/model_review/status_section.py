"""The status section of a model version's page, with the next step."""

from dataclasses import dataclass

from django.db.models import Exists, OuterRef

from catalog.access.project_permissions import get_project_permissions
from catalog.models import Bar, Environment, User
from catalog.permissions import Permission
from models_registry.display.sections import ModelVersionSection
from models_registry.models import Finding, ModelVersion
from releases.model_review.status import VersionStatus, load_version_statuses
from releases.states import ChangeRequestState


@dataclass(frozen=True)
class StatusRow:
    environment: Environment
    status: VersionStatus | None
    may_submit: bool

    @property
    def is_open(self) -> bool:
        return self.status is not None and not self.status.request.is_final

    @property
    def is_deployed(self) -> bool:
        return self.status is not None and self.status.state == ChangeRequestState.DEPLOYED


def status_section(version: ModelVersion, caller: User) -> ModelVersionSection:
    """Return the version's status in each environment."""
    project, pk = version.model.registry.project, version.artifact_version_id
    rows = []
    if pk is not None:
        drift = Finding.objects.about_live_state(version.model.artifact.name)
        has_drift = Exists(drift.filter(environment=OuterRef("pk")))
        environments = list(
            project.environments.in_use().annotate(has_drift=has_drift).order_by("position")
        )
        statuses = load_version_statuses(version.model.artifact_id, environments, only=pk).get(
            pk, {}
        )
        permissions = get_project_permissions(project, caller)
        is_deployable = not (
            version.gone_at
            or project.archived_at
            or Bar.objects.active().for_digests([version.digest], project.pk).exists()
        )
        rows = [
            StatusRow(
                row,
                statuses.get(row.pk),
                is_deployable and permissions.has(Permission.SUBMIT_CHANGE, row.pk),
            )
            for row in environments
        ]
    candidate = getattr(version, "candidate", None)
    skipped = candidate if candidate and candidate.task_since else None
    next_step = None if skipped and skipped.is_incompatible else _find_next_step(rows)
    context = {"version": version, "rows": rows, "next": next_step, "skipped": skipped}
    return ModelVersionSection("releases/model_status.html", context, is_leading=True)


def _find_next_step(rows: list[StatusRow]) -> StatusRow | None:
    """Return the first open request, or else the environment after the last one that has a status."""
    if waiting := next((row for row in rows if row.is_open), None):
        return waiting
    last = max((index for index, row in enumerate(rows) if row.status), default=-1)
    if last >= 0 and not rows[last].is_deployed:
        return None  # rejected, rolled back or replaced, so deploying it is not suggested
    return next(iter(rows[last + 1 :]), None)
