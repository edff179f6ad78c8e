"""Jira's REST API in version 2, which Cloud and Data Center both have.

Source: developer.atlassian.com, "Jira REST API for Remote Issue Links" and "Issues", and "Jira
scopes for OAuth 2.0 (3LO) and Forge apps". Scoped tokens: support.atlassian.com, "Manage API tokens for
your Atlassian account".
"""

from collections.abc import Mapping
from http import HTTPStatus
from typing import Any, Final

from catalog.secrets.reference import SecretRef
from integrations.outbound.client import (
    PermanentError,
    TransientError,
    parse_json_response,
    send_request,
)
from integrations.tickets.authorization import build_authorization_header

_ISSUE_ERRORS: Final = (400, 403, 404, 413, 422)
"""Statuses that concern one issue. 404 means that it is missing or hidden."""


class JiraClient:
    """Calls a Jira site. Its URL can have a context path."""

    def __init__(self, site: str, secret: SecretRef) -> None:
        self._api = f"{site.rstrip('/')}/rest/api/2"
        self._authorization = build_authorization_header(secret)

    def check_credentials(self) -> None:
        """Raise ``TransientError`` unless Jira recognizes the account."""
        try:
            self._call("GET", "myself", final=())
        except TransientError as error:
            if error.status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}:
                advice = (
                    "Jira rejected the secret, which may have expired. Use email:API token for Jira "
                    "Cloud, and a personal access token alone for Data Center. A token with scopes "
                    "works only at https://api.atlassian.com/ex/jira/CLOUD_ID, and needs "
                    "read:jira-user, read:jira-work and write:jira-work."
                )
            elif error.status == HTTPStatus.NOT_FOUND:
                advice = "The URL is not a Jira site. Include its context path, such as /jira."
            else:
                raise
            raise TransientError(f"{advice} {error.message}") from error

    def link(self, key: str, link: Mapping[str, Any]) -> None:
        """Create the remote link, or update the one with the same ``globalId``."""
        self._call("POST", f"issue/{key}/remotelink", link)

    def transition(self, key: str, status: str) -> bool:
        """Move the issue to the status, and return False if it is already there.

        Raises:
            PermanentError: the workflow does not allow it.
        """
        issue = self._call("GET", f"issue/{key}?fields=status&expand=transitions")
        try:
            current = str(issue["fields"]["status"]["name"])
            offered = {str(row["to"]["name"]): row["id"] for row in issue["transitions"][::-1]}
        except (KeyError, TypeError) as error:
            raise TransientError(f"The Jira response has no transitions for {key}.") from error
        if current.casefold() == status.casefold():
            return False
        for name, transition_id in offered.items():
            if name.casefold() == status.casefold():
                self._call(
                    "POST", f"issue/{key}/transitions", {"transition": {"id": transition_id}}
                )
                return True
        raise PermanentError(
            f"No transition leads from {current} to {status}. The account can move it to: "
            f"{', '.join(sorted(offered)) or 'no status'}."
        )

    def _call(
        self, method: str, path: str, body: Any = b"", *, final: tuple[int, ...] = _ISSUE_ERRORS
    ) -> Any:
        response = send_request(
            f"{self._api}/{path}",
            body,
            {"authorization": self._authorization, "accept": "application/json"},
            method=method,
            final=final,
            hidden=[self._authorization.partition(" ")[2]],
        )
        # A single sign-on proxy returns its sign-in page with status 200.
        return parse_json_response(response) if response.content else None
