"""Run tasks of HCP Terraform and Terraform Enterprise: a run asks before it goes on, and waits for an hour.

developer.hashicorp.com, "Run tasks integration API": the call, its signature, and the PATCH that answers it.
A run errors when it hears nothing for 10 minutes, or after 60. That a task is only being set up is told by
the token ``test-token`` (github.com/hashicorp/terraform-run-task-scaffolding-go, ``sdk/api/structs.go``).
"""

from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Final

import orjson

from integrations.calling import call
from integrations.deployment_gates.calls import check_address, check_signature, signature_of
from integrations.deployment_gates.lent import token_of
from integrations.deployment_gates.models import GateConnection, GateRequest
from integrations.deployment_gates.naming import commit_in, named_first, repository_in
from integrations.deployment_gates.system import Question, System
from integrations.notifications.message import page, shortened
from releases.rows import address_of

_LONGEST: Final = 1000
_SETTING_UP: Final = "test-token"
_OVER: Final = (401, 404, 422)
"""The token is good for nothing any more, or the task has its result."""


class Terraform(System):
    """It calls and lends a token, by which we tell it how things stand until there is an answer."""

    name = "terraform"
    title = "HCP Terraform"
    needs = ("url", "environment", "secret")
    waits_for = timedelta(minutes=60)
    last_word = timedelta(minutes=5)
    heard_every = timedelta(minutes=4)
    most_notes = 1000

    def read(
        self, connection: GateConnection, headers: Mapping[str, str], body: bytes
    ) -> Question | None:
        """Signed over the bytes as they came; without a key the header is empty."""
        wanted = signature_of(connection, body, "sha512")
        check_signature(wanted, headers.get("x-tfc-task-signature", ""), "X-TFC-Task-Signature")
        asked = orjson.loads(body)
        token = asked.get("access_token")
        if not token or token == _SETTING_UP:
            return None
        where = str(asked["task_result_callback_url"])
        check_address(connection, where)
        return Question(
            external_id=str(asked["task_result_id"]),
            environment=connection.environment.name if connection.environment else "",
            run=str(asked["run_id"]),
            commit=commit_in(asked.get("vcs_commit_url")),
            repository=repository_in(asked.get("vcs_commit_url")),
            change_request=named_first(asked.get("run_message")),
            link=str(asked.get("run_app_url") or ""),
            answer={"url": where},
            lent=token,
            needless=_needless(asked),
        )

    def note(self, connection: GateConnection, request: GateRequest, text: str) -> None:
        """Say that it is still being decided."""
        self._tell(request, "running", text)

    def answer(
        self, connection: GateConnection, request: GateRequest, *, yes: bool, text: str
    ) -> None:
        """Let the run go on, or fail the task."""
        self._tell(request, "passed" if yes else "failed", text)

    def _tell(self, request: GateRequest, status: str, text: str) -> None:
        token = token_of(request)
        said = {"status": status, "message": shortened(text, _LONGEST)}
        if request.change_request:
            said["url"] = page(address_of(request.change_request.number))
        headers = {
            "authorization": f"Bearer {token}",
            "content-type": "application/vnd.api+json",
        }
        body = {"data": {"type": "task-results", "attributes": said}}
        call(request.answer["url"], body, headers, method="PATCH", hidden=[token], gone=_OVER)


def _needless(asked: Mapping[str, Any]) -> str:
    if asked.get("is_speculative") is True:
        return "This plan is speculative: nothing is applied, so nothing has to be approved."
    if asked.get("stage") == "post_apply":
        return "It is applied already. Let the task run before the apply."
    return ""


SYSTEM: Final = Terraform()
