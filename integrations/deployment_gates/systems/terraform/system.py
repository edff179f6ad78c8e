"""Gate adapter for run tasks in HCP Terraform and Terraform Enterprise.

Source: developer.hashicorp.com, "Run tasks integration API". A run fails after 10 minutes without
an update, or after 60 minutes in total. Setup requests carry the token ``test-token``
(github.com/hashicorp/terraform-run-task-scaffolding-go, ``sdk/api/structs.go``).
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
"""The token has expired, or the task already has a result."""


class Terraform(System):
    """Receives webhooks and responds with the callback token that each one contains."""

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
        """Verify the signature of the raw body, which is empty without an HMAC key, and parse it."""
        expected = signature_of(connection, body, "sha512")
        check_signature(expected, headers.get("x-tfc-task-signature", ""), "X-TFC-Task-Signature")
        payload = orjson.loads(body)
        token = payload.get("access_token")
        if not token or token == _SETTING_UP:
            return None
        callback_url = str(payload["task_result_callback_url"])
        check_address(connection, callback_url)
        return Question(
            external_id=str(payload["task_result_id"]),
            environment=connection.environment.name if connection.environment else "",
            run=str(payload["run_id"]),
            commit=commit_in(payload.get("vcs_commit_url")),
            repository=repository_in(payload.get("vcs_commit_url")),
            change_request=named_first(payload.get("run_message")),
            link=str(payload.get("run_app_url") or ""),
            answer={"url": callback_url},
            lent=token,
            needless=_needless(payload),
        )

    def note(self, connection: GateConnection, request: GateRequest, text: str) -> None:
        """Report that the task is still running."""
        self._tell(request, "running", text)

    def answer(
        self, connection: GateConnection, request: GateRequest, *, yes: bool, text: str
    ) -> None:
        """Pass or fail the run task."""
        self._tell(request, "passed" if yes else "failed", text)

    def _tell(self, request: GateRequest, status: str, text: str) -> None:
        token = token_of(request)
        attributes = {"status": status, "message": shortened(text, _LONGEST)}
        if request.change_request:
            attributes["url"] = page(address_of(request.change_request.number))
        headers = {
            "authorization": f"Bearer {token}",
            "content-type": "application/vnd.api+json",
        }
        body = {"data": {"type": "task-results", "attributes": attributes}}
        call(request.answer["url"], body, headers, method="PATCH", hidden=[token], gone=_OVER)


def _needless(payload: Mapping[str, Any]) -> str:
    if payload.get("is_speculative") is True:
        return "This plan is speculative and applies nothing, so it needs no approval."
    if payload.get("stage") == "post_apply":
        return "The run has already been applied. Configure the run task to run before apply."
    return ""


SYSTEM: Final = Terraform()
