"""Gate adapter for GitLab deployment approvals, acting as a bot approver.

Source: docs.gitlab.com, "Deployments API". Blocked deployments are listed, then approved or
rejected with ``POST …/deployments/:id/approval``. Approval does not start the job, so the adapter
also plays it.
"""

from collections.abc import Iterable
from typing import Any, Final
from urllib.parse import quote

from audit.parts import part_of
from integrations.calling import Away, Gone, Refused, call, document
from integrations.deployment_gates.models import GateConnection, GateRequest
from integrations.deployment_gates.naming import repository_in
from integrations.deployment_gates.secrets import load_credentials
from integrations.deployment_gates.system import Question, System
from integrations.notifications.message import shortened

_LONGEST: Final = 255
_NOT_WAITING: Final = "not waiting for approvals"
"""Every error of ``Deployments::ApprovalService`` is a 400; only this one means that the job is gone."""
_MOST: Final = 50


class GitLab(System):
    """Polls for blocked deployments, because older GitLab versions send no webhook for them."""

    name = "gitlab"
    title = "GitLab CI"
    needs = ("url", "account", "credentials")
    asks = True

    def questions(self, connection: GateConnection) -> Iterable[Question]:
        """Return the project's blocked deployments."""
        url = f"{self._project(connection)}/deployments?status=blocked&per_page={_MOST}"
        deployments = document(self._call(connection, "GET", url, b""))
        return [
            self._question(deployment) for deployment in deployments if isinstance(deployment, dict)
        ]

    def answer(
        self, connection: GateConnection, request: GateRequest, *, yes: bool, text: str
    ) -> None:
        """Approve the deployment and start its job, or reject it."""
        project = self._project(connection)
        if not (yes and request.answer.get("approved")):
            self._submit_decision(connection, request, yes=yes, text=text)
        job = request.answer.get("job")
        if yes and job:
            try:
                self._call(connection, "POST", f"{project}/jobs/{int(job)}/play", {})
            except Refused:
                return  # the job is already running

    def _submit_decision(
        self, connection: GateConnection, request: GateRequest, *, yes: bool, text: str
    ) -> None:
        url = f"{self._project(connection)}/deployments/{request.external_id}/approval"
        body = {"status": "approved" if yes else "rejected", "comment": shortened(text, _LONGEST)}
        try:
            self._call(connection, "POST", url, body)
        except Refused as error:
            if _NOT_WAITING in error.sentence:
                raise Gone(error.sentence) from error
            raise
        # GitLab rejects a second approval, so a retry must only start the job.
        request.answer["approved"] = yes
        request.save(update_fields=["answer"])

    def _question(self, deployment: dict[str, Any]) -> Question:
        job = part_of(deployment, "deployable")
        pipeline = part_of(job, "pipeline")
        return Question(
            external_id=str(deployment.get("id")),
            environment=str(part_of(deployment, "environment").get("name", "")),
            run=str(pipeline.get("id", "")),
            commit=str(deployment.get("sha", "")),
            repository=repository_in(job.get("web_url")),
            link=str(job.get("web_url", "")),
            answer={"job": job.get("id")},
        )

    def _project(self, connection: GateConnection) -> str:
        return f"{connection.url}/api/v4/projects/{quote(connection.account, safe='')}"

    def _call(self, connection: GateConnection, method: str, url: str, body: Any) -> Any:
        token = load_credentials(connection)
        if not token.isascii() or not token.isprintable():
            raise Away(
                f"The secret {connection.credentials} is not a valid token. It must be one line of ASCII."
            )
        headers = {"private-token": token}
        return call(url, body, headers, method=method, final=(400, 404, 422), hidden=[token])


SYSTEM: Final = GitLab()
