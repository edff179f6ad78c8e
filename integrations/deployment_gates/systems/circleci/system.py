"""Gate adapter for CircleCI approval jobs.

Source: circleci.com/docs, "Workflow orchestration", "Hold a workflow for a manual approval". A held
job can be approved or canceled through API v2 for 90 days. CircleCI sends no webhook when a hold
starts, so the preceding job calls the gate API.
"""

from datetime import timedelta
from typing import Any, Final
from urllib.parse import quote

from integrations.calling import Away, Gone, call, document
from integrations.deployment_gates.models import GateConnection, GateRequest
from integrations.deployment_gates.secrets import load_credentials
from integrations.deployment_gates.system import System

_GOES_ON: Final = frozenset({"running", "on_hold", "failing"})
"""Workflow states in which a job can still be put on hold."""
_NOT_THERE: Final = (404, 410)
"""The workflow does not exist, or the token cannot access it."""


class CircleCI(System):
    """Approves or cancels the approval job that the preceding job named."""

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
            return  # a user approved it in CircleCI; the run continues and has used the approval
        if yes:
            self._call(connection, "POST", f"{workflow}/approve/{job}")
        else:
            self._call(connection, "POST", f"jobs/{job}/cancel")

    def _waiting_job(self, connection: GateConnection, workflow: str, name: str) -> str | None:
        """Return the ID of the held job, or None if it is already approved.

        Raises:
            TransientError: the workflow has not reached the job yet.
            EndpointGone: the workflow will never reach the job.
        """
        jobs = self._call(connection, "GET", f"{workflow}/job")["items"]
        approval_job = next((job for job in jobs if job["name"] == name), None)
        if approval_job is None or approval_job.get("type") != "approval":
            raise Gone(f"The workflow has no approval job {name}.")
        if approval_job["status"] == "on_hold":
            return str(approval_job.get("approval_request_id") or approval_job["id"])
        if approval_job["status"] == "success":
            return None
        state = self._call(connection, "GET", workflow)["status"]
        if state not in _GOES_ON:
            raise Gone(f"The workflow ended with status {state} before it reached {name}.")
        raise Away(f"The workflow has not reached {name} yet.", wait=10)

    def _call(self, connection: GateConnection, method: str, path: str) -> Any:
        token = load_credentials(connection)
        if not token.isascii() or not token.isprintable():
            raise Away(
                f"The secret {connection.credentials} is not a valid token. It must be one line of ASCII."
            )
        url, headers = f"{connection.url}/api/v2/{path}", {"circle-token": token}
        response = call(url, b"", headers, method=method, gone=_NOT_THERE, hidden=[token])
        return document(response)


SYSTEM: Final = CircleCI()
