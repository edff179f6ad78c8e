"""Gate adapter for GitHub's custom deployment protection rules.

Source: docs.github.com, "Creating custom deployment protection rules". GitHub sends one request per
job, accepts up to ten status reports of 1,024 characters, and waits for 30 days. The payload is
``deployment_protection_rule`` in github.com/octokit/webhooks, where only action, repository and
sender are required.
"""

from collections.abc import Mapping
from typing import Any, Final

import orjson

from audit.parts import part_of
from common import github
from integrations.calling import Away, Gone, call, document
from integrations.deployment_gates.calls import check_address, check_signature, signature_of
from integrations.deployment_gates.models import GateConnection, GateRequest
from integrations.deployment_gates.naming import number_in
from integrations.deployment_gates.secrets import load_credentials
from integrations.deployment_gates.system import Question, System
from integrations.notifications.message import shortened

_LONGEST: Final = 1000
_NOTHING_PENDING: Final = (404, 410, 422)
"""The run was deleted or canceled, or a user has already decided."""


class GitHub(System):
    """Receives webhooks and responds as a GitHub App."""

    name = "github"
    title = "GitHub Actions"
    needs = ("url", "account", "secret", "credentials")
    most_notes = 8  # GitHub allows ten

    def read(
        self, connection: GateConnection, headers: Mapping[str, str], body: bytes
    ) -> Question | None:
        """Verify the signature of the raw body, then parse the payload."""
        expected = f"sha256={signature_of(connection, body, 'sha256')}"
        check_signature(expected, headers.get("x-hub-signature-256", ""), "X-Hub-Signature-256")
        if headers.get("x-github-event") != "deployment_protection_rule":
            return None
        event = orjson.loads(body)
        if event.get("action") != "requested":
            return None
        callback_url = str(event.get("deployment_callback_url", ""))
        check_address(connection, callback_url)
        deployment = part_of(event, "deployment")
        payload = deployment.get("payload")
        reference = payload.get("gatehouse") if isinstance(payload, dict) else payload
        run = callback_url.rpartition("/runs/")[2].partition("/")[0]
        repository = part_of(event, "repository")
        return Question(
            # A redelivered webhook has the same deployment ID.
            external_id=str(deployment.get("id") or headers.get("x-github-delivery", "")),
            environment=str(event.get("environment", "")),
            run=run,
            commit=str(deployment.get("sha", "")),
            repository=str(repository.get("html_url", "")),
            change_request=number_in(reference),
            link=f"{repository.get('html_url', '')}/actions/runs/{run}",
            answer={
                "url": callback_url,
                "installation": part_of(event, "installation").get("id"),
                "repository": repository.get("id"),
            },
        )

    def note(self, connection: GateConnection, request: GateRequest, text: str) -> None:
        """Post a comment without a state, which GitHub shows under the waiting job."""
        self._post(connection, request, {"comment": shortened(text, _LONGEST)})

    def answer(
        self, connection: GateConnection, request: GateRequest, *, yes: bool, text: str
    ) -> None:
        """Approve or reject the waiting job."""
        state = "approved" if yes else "rejected"
        decision = {"state": state, "comment": shortened(text, _LONGEST)}
        self._post(connection, request, decision, gone=_NOTHING_PENDING)

    def _post(
        self,
        connection: GateConnection,
        request: GateRequest,
        fields: dict[str, str],
        gone: tuple[int, ...] = (410,),
    ) -> None:
        token = _installation_token(connection, request)
        call(
            request.answer["url"],
            {"environment_name": request.named, **fields},
            github.api_headers(token),
            final=(400, 404, 422),
            gone=gone,
            hidden=[token],
        )


def _installation_token(connection: GateConnection, request: GateRequest) -> str:
    """Return a one-hour token that can write deployments in this repository only."""
    installation, repository = request.answer["installation"], request.answer["repository"]
    if not isinstance(installation, int):
        raise Gone("The GitHub webhook did not include an App installation ID.")
    url, body = github.installation_token_request(
        connection.url, installation, repository, deployments="write"
    )
    response = call(url, body, github.api_headers(_signed(connection)), final=())
    token: Any = document(response).get("token")
    if not isinstance(token, str):
        raise Away("GitHub did not return an installation token.")
    return token


def _signed(connection: GateConnection) -> str:
    try:
        return github.app_jwt(connection.account, load_credentials(connection))
    except github.InvalidAppKey as error:
        raise Away(
            f"The secret {connection.credentials} is not a valid GitHub App private key."
        ) from error


SYSTEM: Final = GitHub()
