"""Gate adapter for any pipeline that calls the API, such as Argo CD, Jenkins or a script.

The pipeline authenticates with an API token and either polls or provides a callback path. Callbacks
follow github.com/jenkinsci/webhook-step-plugin: a POST with the bare token as Authorization. HTTP
202 means that the pipeline is not waiting yet, so the callback is retried.
"""

from datetime import timedelta
from http import HTTPStatus
from typing import Final

from catalog.errors import InvalidInput
from integrations.calling import Away, call
from integrations.deployment_gates.models import GateConnection, GateRequest
from integrations.deployment_gates.secrets import load_credentials
from integrations.deployment_gates.system import System


class Pipeline(System):
    """Sends decisions to the connection's URL, or lets the pipeline poll for them."""

    name = "pipeline"
    title = "Generic pipeline"
    waits_for = timedelta(days=7)
    jobs_ask = True

    def check(self, connection: GateConnection) -> None:
        """Require the callback URL and its token together."""
        if bool(connection.url) != bool(connection.credentials):
            raise InvalidInput.of(
                "credentials", "Enter both the callback URL and its token, or neither."
            )

    def is_called(self, request: GateRequest) -> bool:
        """Return whether the pipeline provided a callback path."""
        return bool(request.answer.get("path") and request.connection.url)

    def answer(
        self, connection: GateConnection, request: GateRequest, *, yes: bool, text: str
    ) -> None:
        """Post the decision to the callback URL."""
        path = request.answer["path"]
        token = load_credentials(connection)
        body = {"decision": "approved" if yes else "rejected", "reasons": [text]}
        url = f"{connection.url}/{str(path).lstrip('/')}"
        response = call(url, body, {"authorization": token}, hidden=[token])
        if response.status == HTTPStatus.ACCEPTED:
            raise Away("The pipeline is not waiting for the decision yet.", wait=10)


SYSTEM: Final = Pipeline()
