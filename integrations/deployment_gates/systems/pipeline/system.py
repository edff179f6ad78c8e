"""Any pipeline that can ask by itself: an Argo CD PreSync job, a Jenkins stage, a shell.

It asks with an account's token and looks again until there is an answer, or it names an address that is
called with the answer. Jenkins' webhook-step plugin gives one (github.com/jenkinsci/webhook-step-plugin): a
POST with the bare token as Authorization; 202 says that the pipeline does not wait yet: it is called again.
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
    """Answers go to where the connection says, or wait to be read."""

    name = "pipeline"
    title = "A pipeline"
    waits_for = timedelta(days=7)
    jobs_ask = True

    def check(self, wanted: GateConnection) -> None:
        """An address that is called needs its token."""
        if bool(wanted.url) != bool(wanted.credentials):
            raise InvalidInput.of(
                "credentials", "Give both the address to call and the token for it, or neither."
            )

    def is_called(self, request: GateRequest) -> bool:
        """Return whether it named where."""
        return bool(request.answer.get("path") and request.connection.url)

    def answer(
        self, connection: GateConnection, request: GateRequest, *, yes: bool, text: str
    ) -> None:
        """Call back."""
        path = request.answer["path"]
        token = load_credentials(connection)
        body = {"decision": "approved" if yes else "rejected", "reasons": [text]}
        where = f"{connection.url}/{str(path).lstrip('/')}"
        answer = call(where, body, {"authorization": token}, hidden=[token])
        if answer.status == HTTPStatus.ACCEPTED:
            raise Away("The pipeline does not wait for the answer yet.", wait=10)


SYSTEM: Final = Pipeline()
