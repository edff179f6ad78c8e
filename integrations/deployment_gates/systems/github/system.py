"""GitHub's custom deployment protection rule: a GitHub App is asked before a job may use an environment.

docs.github.com, "Creating custom deployment protection rules": one question a job, notes of at most 1,024
characters and at most ten of them, a job waits for 30 days. The payload is ``deployment_protection_rule`` of
github.com/octokit/webhooks, where only action, repository and sender are certain to be there.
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
"""The run was deleted or cancelled, or a user has decided already."""


class GitHub(System):
    """It calls, and we call back as the App."""

    name = "github"
    title = "GitHub Actions"
    needs = ("url", "account", "secret", "credentials")
    most_notes = 8  # of ten

    def read(
        self, connection: GateConnection, headers: Mapping[str, str], body: bytes
    ) -> Question | None:
        """Signed over the bytes as they came."""
        wanted = f"sha256={signature_of(connection, body, 'sha256')}"
        check_signature(wanted, headers.get("x-hub-signature-256", ""), "X-Hub-Signature-256")
        if headers.get("x-github-event") != "deployment_protection_rule":
            return None
        asked = orjson.loads(body)
        if asked.get("action") != "requested":
            return None
        where = str(asked.get("deployment_callback_url", ""))
        check_address(connection, where)
        deployment = part_of(asked, "deployment")
        payload = deployment.get("payload")
        named = payload.get("gatehouse") if isinstance(payload, dict) else payload
        run = where.rpartition("/runs/")[2].partition("/")[0]
        repository = part_of(asked, "repository")
        return Question(
            # A delivery that is repeated has the same deployment.
            external_id=str(deployment.get("id") or headers.get("x-github-delivery", "")),
            environment=str(asked.get("environment", "")),
            run=run,
            commit=str(deployment.get("sha", "")),
            repository=str(repository.get("html_url", "")),
            change_request=number_in(named),
            link=f"{repository.get('html_url', '')}/actions/runs/{run}",
            answer={
                "url": where,
                "installation": part_of(asked, "installation").get("id"),
                "repository": repository.get("id"),
            },
        )

    def note(self, connection: GateConnection, request: GateRequest, text: str) -> None:
        """Without a state it is a note under the waiting job."""
        self._post(connection, request, {"comment": shortened(text, _LONGEST)})

    def answer(
        self, connection: GateConnection, request: GateRequest, *, yes: bool, text: str
    ) -> None:
        """Let it run or fail."""
        state = "approved" if yes else "rejected"
        decision = {"state": state, "comment": shortened(text, _LONGEST)}
        self._post(connection, request, decision, gone=_NOTHING_PENDING)

    def _post(
        self,
        connection: GateConnection,
        request: GateRequest,
        said: dict[str, str],
        gone: tuple[int, ...] = (410,),
    ) -> None:
        token = _installation_token(connection, request)
        call(
            request.answer["url"],
            {"environment_name": request.named, **said},
            github.api_headers(token),
            final=(400, 404, 422),
            gone=gone,
            hidden=[token],
        )


def _installation_token(connection: GateConnection, request: GateRequest) -> str:
    """Return a token of an hour that may write deployments of this repository only."""
    installation, repository = request.answer["installation"], request.answer["repository"]
    if not isinstance(installation, int):
        raise Gone("GitHub did not say by which installation of the App it asks.")
    url, body = github.installation_token_request(
        connection.url, installation, repository, deployments="write"
    )
    answer = call(url, body, github.api_headers(_signed(connection)), final=())
    token: Any = document(answer).get("token")
    if not isinstance(token, str):
        raise Away("GitHub gave no token.")
    return token


def _signed(connection: GateConnection) -> str:
    try:
        return github.app_jwt(connection.account, load_credentials(connection))
    except github.InvalidAppKey as error:
        raise Away(f"{connection.credentials} holds no private key of a GitHub App.") from error


SYSTEM: Final = GitHub()
