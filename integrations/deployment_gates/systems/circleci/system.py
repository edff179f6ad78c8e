"""CircleCI's approval job: a workflow is on hold until somebody approves that job, and we are that somebody.

circleci.com/docs, "Workflow orchestration", "Hold a workflow for a manual approval": approved and cancelled
by API v2, for 90 days. Nothing tells that a hold has begun, since outbound webhooks are for what has ended;
so a job before it asks through our API.
"""

from datetime import timedelta
from typing import Any, Final
from urllib.parse import quote

from integrations.calling import Away, Gone, call, document
from integrations.deployment_gates.models import GateConnection, GateRequest
from integrations.deployment_gates.secrets import load_credentials
from integrations.deployment_gates.system import System

_GOES_ON: Final = frozenset({"running", "on_hold", "failing"})
"""States of a workflow in which a job may still be held."""
_NOT_THERE: Final = (404, 410)
"""There is no such workflow, or none that the token may see."""


class CircleCI(System):
    """A job names the approval job behind it; we approve that one, or cancel it."""

    name = "circleci"
    title = "CircleCI"
    needs = ("url", "credentials")
    waits_for = timedelta(days=90)
    jobs_ask = True

    def answer(
        self, connection: GateConnection, request: GateRequest, *, yes: bool, text: str
    ) -> None:
        """Approve or cancel the job that holds the workflow."""
        workflow = f"workflow/{quote(request.run, safe='')}"
        job = self._waiting_job(connection, workflow, request.answer["job"])
        if job is None:
            return  # a user approved it at CircleCI; the run goes on and has used the approval
        if yes:
            self._call(connection, "POST", f"{workflow}/approve/{job}")
        else:
            self._call(connection, "POST", f"jobs/{job}/cancel")

    def _waiting_job(self, connection: GateConnection, workflow: str, name: str) -> str | None:
        """Return the id of the job that waits; None if it is approved already.

        Raises:
            Away: the workflow has not come that far.
            Gone: it never will.
        """
        jobs = self._call(connection, "GET", f"{workflow}/job")["items"]
        found = next((job for job in jobs if job["name"] == name), None)
        if found is None or found.get("type") != "approval":
            raise Gone(f"The workflow has no approval job {name}.")
        if found["status"] == "on_hold":
            return str(found.get("approval_request_id") or found["id"])
        if found["status"] == "success":
            return None
        state = self._call(connection, "GET", workflow)["status"]
        if state not in _GOES_ON:
            raise Gone(f"The workflow has ended before {name}: it is {state}.")
        raise Away(f"The workflow has not come to {name} yet.", wait=10)

    def _call(self, connection: GateConnection, method: str, path: str) -> Any:
        token = load_credentials(connection)
        if not token.isascii() or not token.isprintable():
            raise Away(f"{connection.credentials} holds no token: it must be one line of ASCII.")
        where, headers = f"{connection.url}/api/v2/{path}", {"circle-token": token}
        answer = call(where, b"", headers, method=method, gone=_NOT_THERE, hidden=[token])
        return document(answer)


SYSTEM: Final = CircleCI()
