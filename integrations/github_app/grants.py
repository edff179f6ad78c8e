"""Tokens for the write access that an administrator has granted. Implements ``AppAccess``."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Final

from common.github_access import AppAccessDenied, AppGrant, AppUnavailable
from integrations.github_app.access import find_assignment, load_app_credentials
from integrations.github_app.client import TokenRefused, get_installation_token
from integrations.github_app.models import RepositoryAssignment
from integrations.outbound.client import TransientError

GRANT_LABELS: Final = {
    AppGrant.TRIGGERS: "Start workflows",
    AppGrant.GITOPS: "Deploy with GitOps",
}
GRANT_PERMISSIONS: Final = {
    AppGrant.TRIGGERS: {"actions": "write"},
    AppGrant.GITOPS: {
        "checks": "read",
        "contents": "write",
        "pull_requests": "write",
        "statuses": "write",
    },
}
"""What the App needs in GitHub for each grant."""
_MAX_TOKEN_AGE: Final = timedelta(minutes=2)
"""Callers do not report a rejected token, so a revoked one must not be reused for long."""


def require_grant(project_id: int, api_url: str, grant: AppGrant) -> None:
    _get_assignment(project_id, api_url, grant)


def fetch_token(
    project_id: int, api_url: str, grant: AppGrant, permissions: Mapping[str, str]
) -> str:
    assignment = _get_assignment(project_id, api_url, grant)
    try:
        return get_installation_token(
            load_app_credentials(assignment.app),
            assignment.installation_id,
            assignment.repository_id,
            permissions,
            max_age=_MAX_TOKEN_AGE,
        )
    except TokenRefused as error:
        raise AppAccessDenied(error.message) from error
    except TransientError as error:
        raise AppUnavailable(f"The GitHub App got no token. {error.message}") from error


def get_environment_prefix(project_id: int) -> str:
    """Use the repository that has the project's workflows, if that is evident."""
    rows = list(RepositoryAssignment.objects.filter(project=project_id))
    with_triggers = [row for row in rows if AppGrant.TRIGGERS in row.grants]
    without_gitops = [row for row in rows if AppGrant.GITOPS not in row.grants]
    prefixes = {row.environment_prefix for row in with_triggers or without_gitops}
    return prefixes.pop() if len(prefixes) == 1 else ""


def _get_assignment(project_id: int, api_url: str, grant: AppGrant) -> RepositoryAssignment:
    """The message is the same in all cases, so that it reveals nothing about other projects."""
    assignment = find_assignment(project_id, api_url)
    if assignment is None or grant not in assignment.grants:
        name = api_url.rpartition("/repos/")[2]
        raise AppAccessDenied(
            f"This project has no token for {name}, and may not use the GitHub App there. Enter a "
            f"token, or ask an administrator to assign the repository with “{GRANT_LABELS[grant]}” "
            "under Settings > GitHub App."
        )
    return assignment
