"""Gate adapter for any pipeline that calls the API, such as Argo CD, Jenkins or a script.

The pipeline authenticates with an API token and either polls or provides a callback path. Callbacks
follow github.com/jenkinsci/webhook-step-plugin: a POST with the bare token as Authorization. HTTP
202 means that the pipeline is not waiting yet, so the callback is retried.
"""

from datetime import timedelta
from http import HTTPStatus
from typing import Final

from catalog.errors import InvalidInput
from integrations.ci_gates.base import CiSystemAdapter
from integrations.ci_gates.models import GateConnection, GateRequest
from integrations.ci_gates.secrets import load_credentials
from integrations.outbound.client import TransientError, send_request


class GenericPipeline(CiSystemAdapter):
    """Sends decisions to the connection's URL, or lets the pipeline poll for them."""

    name = "pipeline"
    title = "Generic pipeline"
    timeout = timedelta(days=7)
    jobs_call_api = True

    def validate(self, connection: GateConnection) -> None:
        """Require the callback URL and its token together."""
        if bool(connection.url) != bool(connection.credentials):
            raise InvalidInput.for_field(
                "credentials", "Enter both the callback URL and its token, or neither."
            )

    def uses_callback(self, request: GateRequest) -> bool:
        """Return whether the pipeline provided a callback path."""
        return bool(request.answer.get("path") and request.connection.url)

    def send_decision(
        self, connection: GateConnection, request: GateRequest, *, approved: bool, text: str
    ) -> None:
        """Post the decision to the callback URL."""
        path = request.answer["path"]
        token = load_credentials(connection)
        body = {"decision": "approved" if approved else "rejected", "reasons": [text]}
        url = f"{connection.url}/{str(path).lstrip('/')}"
        response = send_request(url, body, {"authorization": token}, hidden=[token])
        if response.status == HTTPStatus.ACCEPTED:
            raise TransientError("The pipeline is not waiting for the decision yet.", wait=10)


SYSTEM: Final = GenericPipeline()
