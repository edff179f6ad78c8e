"""Gate adapter for GitHub's custom deployment protection rules.

Source: docs.github.com, "Creating custom deployment protection rules". GitHub sends one request per
job, accepts up to ten status reports of 1,024 characters, and waits for 30 days. The payload is
``deployment_protection_rule`` in github.com/octokit/webhooks, where only action, repository and
sender are required.
"""

from collections.abc import Mapping
from typing import Any, Final

import orjson

from audit.parts import get_facts_section
from common import github
from integrations.ci_gates.base import CiSystemAdapter, GateRequestInput
from integrations.ci_gates.models import GateConnection, GateRequest
from integrations.ci_gates.references import parse_change_request_number
from integrations.ci_gates.secrets import load_credentials
from integrations.ci_gates.webhook_verification import (
    check_callback_url,
    check_signature,
    compute_signature,
)
from integrations.notifications.message import truncate_text
from integrations.outbound.client import (
    EndpointGone,
    TransientError,
    parse_json_response,
    send_request,
)

_MAX_COMMENT_LENGTH: Final = 1000
_NOT_PENDING_STATUSES: Final = (404, 410, 422)
"""The run was deleted or canceled, or a user has already decided."""


class GitHub(CiSystemAdapter):
    """Receives webhooks and responds as a GitHub App."""

    name = "github"
    title = "GitHub Actions"
    required_fields = ("url", "account", "secret", "credentials")
    max_progress_updates = 8  # GitHub allows ten

    def parse_webhook(
        self, connection: GateConnection, headers: Mapping[str, str], body: bytes
    ) -> GateRequestInput | None:
        """Verify the signature of the raw body, then parse the payload."""
        expected = f"sha256={compute_signature(connection, body, 'sha256')}"
        check_signature(expected, headers.get("x-hub-signature-256", ""), "X-Hub-Signature-256")
        if headers.get("x-github-event") != "deployment_protection_rule":
            return None
        event = orjson.loads(body)
        if event.get("action") != "requested":
            return None
        callback_url = str(event.get("deployment_callback_url", ""))
        check_callback_url(connection, callback_url)
        deployment = get_facts_section(event, "deployment")
        payload = deployment.get("payload")
        reference = payload.get("gatehouse") if isinstance(payload, dict) else payload
        run = callback_url.rpartition("/runs/")[2].partition("/")[0]
        repository = get_facts_section(event, "repository")
        return GateRequestInput(
            # A redelivered webhook has the same deployment ID.
            external_id=str(deployment.get("id") or headers.get("x-github-delivery", "")),
            environment=str(event.get("environment", "")),
            run=run,
            commit=str(deployment.get("sha", "")),
            repository=str(repository.get("html_url", "")),
            change_request=parse_change_request_number(reference),
            link=f"{repository.get('html_url', '')}/actions/runs/{run}",
            callback={
                "url": callback_url,
                "installation": get_facts_section(event, "installation").get("id"),
                "repository": repository.get("id"),
            },
        )

    def send_progress(self, connection: GateConnection, request: GateRequest, text: str) -> None:
        """Post a comment without a state, which GitHub shows under the waiting job."""
        self._post(connection, request, {"comment": truncate_text(text, _MAX_COMMENT_LENGTH)})

    def send_decision(
        self, connection: GateConnection, request: GateRequest, *, approved: bool, text: str
    ) -> None:
        """Approve or reject the waiting job."""
        state = "approved" if approved else "rejected"
        decision = {"state": state, "comment": truncate_text(text, _MAX_COMMENT_LENGTH)}
        self._post(connection, request, decision, gone=_NOT_PENDING_STATUSES)

    def _post(
        self,
        connection: GateConnection,
        request: GateRequest,
        fields: dict[str, str],
        gone: tuple[int, ...] = (410,),
    ) -> None:
        token = _fetch_installation_token(connection, request)
        send_request(
            request.answer["url"],
            {"environment_name": request.named, **fields},
            github.build_github_headers(token),
            final=(400, 404, 422),
            gone=gone,
            hidden=[token],
        )


def _fetch_installation_token(connection: GateConnection, request: GateRequest) -> str:
    """Return a one-hour token that can write deployments in this repository only."""
    installation, repository = request.answer["installation"], request.answer["repository"]
    if not isinstance(installation, int):
        raise EndpointGone("The GitHub webhook did not include an App installation ID.")
    url, body = github.build_installation_token_request(
        connection.url, installation, repository, deployments="write"
    )
    response = send_request(
        url, body, github.build_github_headers(_create_app_jwt(connection)), final=()
    )
    token: Any = parse_json_response(response).get("token")
    if not isinstance(token, str):
        raise TransientError("GitHub did not return an installation token.")
    return token


def _create_app_jwt(connection: GateConnection) -> str:
    try:
        return github.create_github_app_jwt(connection.account, load_credentials(connection))
    except github.InvalidAppKey as error:
        raise TransientError(
            f"The secret {connection.credentials} is not a valid GitHub App private key."
        ) from error


SYSTEM: Final = GitHub()
