"""How triggers and GitOps use the shared GitHub App. ``integrations.github_app`` implements this."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Final, Protocol

from common.hooks import Hook


class AppGrant(StrEnum):
    """Write access that an administrator can give a project in one repository."""

    TRIGGERS = "triggers"
    GITOPS = "gitops"


class AppAccessDenied(Exception):
    """The project lacks the grant, or the App lacks a permission. The message names the fix."""


class AppUnavailable(Exception):
    """GitHub did not issue a token, but may later."""


class AppAccess(Protocol):
    """A repository is named by its API URL, such as ``https://api.github.com/repos/acme/orders``."""

    def require_grant(self, project_id: int, api_url: str, grant: AppGrant) -> None:
        """Raise ``AppAccessDenied`` unless the project has the grant. Sends no request."""

    def fetch_token(
        self, project_id: int, api_url: str, grant: AppGrant, permissions: Mapping[str, str]
    ) -> str:
        """Return a token that has only these permissions, in only this repository.

        Raises:
            AppAccessDenied, AppUnavailable: no token was issued.
        """

    def get_environment_prefix(self, project_id: int) -> str:
        """Return what starts the names of the project's GitHub environments."""


GITHUB_APP: Final = Hook[AppAccess]("GitHub App access")
