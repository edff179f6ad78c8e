"""Who is asked to get a pipeline run for a request, and where they start it."""

from typing import Final

from catalog.models import EnvironmentUserObjectPermission, User, UserKind
from catalog.permissions import Permission
from common.triggers.http_client import sanitize_link
from releases.contents.commits import build_repository_url
from releases.models import ChangeKind, ChangeRequest

_MANUAL_RUN_PATHS: Final = {"github": "/actions", "gitlab": "/-/pipelines/new"}


def find_assignees(request: ChangeRequest) -> list[int]:
    """Return the authors and approvers. Deployers stand in for them, and always hear of a recovery."""
    ids = {
        request.requested_by_id,
        *request.contributors.values_list("person", flat=True),
        *request.approvals.filter(voided_at=None).values_list("person", flat=True),
    }
    people = User.objects.filter(kind=UserKind.PERSON, is_active=True).order_by("pk")
    if request.kind != ChangeKind.PROMOTION or not people.filter(pk__in=ids).exists():
        grants = EnvironmentUserObjectPermission.objects.with_permission(Permission.DEPLOY.codename)
        ids.update(
            grants.filter(content_object=request.environment_id).values_list("user", flat=True)
        )
    return list(people.filter(pk__in=ids).values_list("pk", flat=True))


def find_manual_run_url(request: ChangeRequest) -> str:
    """Return the CI system's page for a manual run, or else the release's build."""
    version = (
        request.release.artifact_versions.exclude(build_url="").filter(model_version=None).first()
    )
    if version is None:
        return ""
    path = _MANUAL_RUN_PATHS.get(request.project.pipeline_settings.get("system", ""))
    repository = build_repository_url(version.repository)
    return sanitize_link(f"{repository}{path}" if repository and path else version.build_url)
