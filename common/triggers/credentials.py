"""A GitHub trigger without a secret signs in as the shared GitHub App."""

from common.github_access import GITHUB_APP, AppAccessDenied, AppGrant, AppUnavailable
from common.triggers.base import TriggerRejected, TriggerUnavailable
from common.triggers.kinds import TriggerKind


def uses_github_app(kind: str, secret_name: str) -> bool:
    return kind == TriggerKind.GITHUB and not secret_name


def find_app_error(project_id: int, address: str) -> str:
    """Return why the project may not start this workflow as the App, or an empty string."""
    try:
        GITHUB_APP.load().require_grant(project_id, _get_repository(address), AppGrant.TRIGGERS)
    except AppAccessDenied as error:
        return str(error)
    return ""


def fetch_app_token(project_id: int, address: str, *, is_started: bool) -> str:
    """Return a token that can start the workflow or, once it is started, only read its runs.

    Raises:
        TriggerRejected, TriggerUnavailable: no token was issued.
    """
    permissions = {"actions": "read" if is_started else "write"}
    try:
        return GITHUB_APP.load().fetch_token(
            project_id, _get_repository(address), AppGrant.TRIGGERS, permissions
        )
    except AppAccessDenied as error:
        raise TriggerRejected(str(error)) from error
    except AppUnavailable as error:
        raise TriggerUnavailable(str(error)) from error


def _get_repository(address: str) -> str:
    return address.rpartition("/actions/workflows/")[0]
