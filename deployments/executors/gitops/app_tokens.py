"""A GitOps target without a token uses the GitHub App, if its project has the grant."""

from collections.abc import Mapping
from typing import Final
from urllib.parse import urlsplit

from common.github import get_github_api_url
from common.github_access import GITHUB_APP, AppAccessDenied, AppGrant, AppUnavailable
from deployments.executors.port import PermanentError, TransientError

FETCH: Final = {"contents": "read"}
PUSH: Final = {"contents": "write"}
PULL_REQUESTS: Final = {"contents": "read", "pull_requests": "write", "statuses": "write"}
MERGE: Final = {**PULL_REQUESTS, **PUSH, "checks": "read"}


def find_grant_error(project_id: int, clone_url: str) -> str:
    """Return why the project may not use the App in this repository, or an empty string."""
    try:
        GITHUB_APP.load().require_grant(project_id, _get_api_url(clone_url), AppGrant.GITOPS)
    except AppAccessDenied as error:
        return str(error)
    return ""


def fetch_app_token(project_id: int, clone_url: str, permissions: Mapping[str, str]) -> str:
    """Return a token for only this repository.

    Raises:
        PermanentError, TransientError: no token was issued.
    """
    try:
        return GITHUB_APP.load().fetch_token(
            project_id, _get_api_url(clone_url), AppGrant.GITOPS, permissions
        )
    except AppAccessDenied as error:
        raise PermanentError(str(error)) from error
    except AppUnavailable as error:
        raise TransientError(str(error)) from error


def _get_api_url(clone_url: str) -> str:
    """Only the App's own server and scheme give the API URL of an assigned repository."""
    url = urlsplit(clone_url)
    api = get_github_api_url(f"{url.scheme}://{url.netloc.lower()}")
    return f"{api}/repos/{url.path.strip('/').removesuffix('.git')}"
