"""GitHub trigger, using ``workflow_dispatch``.

A dispatch has no idempotency key, so the workflow's ``run-name`` must contain the request ID. A
dispatch with an unknown outcome is not retried while GitHub lists a recent run without a request ID
in its name, because that run may be the one dispatched.
"""

import time
from collections.abc import Mapping
from datetime import UTC, datetime
from http import HTTPStatus
from typing import Any, Final

from audit.outgoing import Answer
from common import github
from common.rate_limits import rate_limit_wait
from models_registry.clients.triggers.asking import Tool, link, text_of
from models_registry.clients.triggers.port import (
    Begun,
    Found,
    Order,
    Phase,
    Seen,
    ToolAway,
    Trigger,
)
from models_registry.clients.triggers.traces import from_when, names_other, whose
from models_registry.models import TriggerKind

PER_PAGE: Final = 50
_DETAILS: Final = "return_run_details"
_GONE: Final = "The run was not found in GitHub. It was deleted, or the token cannot access it."
_WELL: Final = frozenset({"success", "neutral", "skipped"})


class GitHubTrigger:
    """One workflow, such as ``https://api.github.com/repos/acme/credit/actions/workflows/train.yml``."""

    name = "GitHub"
    looks = True
    repeats = False

    def find(self, order: Order, since: datetime) -> Found:
        """Search recent runs for one with the request ID in its name."""
        client = _tool(order)
        listing = client.mapping(
            client.get(
                f"{order.address}/runs",
                event="workflow_dispatch",
                created=f">={from_when(since):%Y-%m-%dT%H:%M:%SZ}",
                per_page=str(PER_PAGE),
            )
        )
        runs = [run for run in listing.get("workflow_runs", []) if isinstance(run, dict)]
        for run in runs:
            if order.own_id in _title(run):
                return Found(_begun(run))
        unidentified = sum(not names_other(_title(run)) for run in runs)
        if len(runs) >= PER_PAGE or unidentified:
            return Found(
                doubt=whose(self.name, "runs", unidentified or len(runs))
                + " Add inputs.gatehouse_retraining_request to the workflow's run-name."
            )
        return Found()

    def begin(self, order: Order) -> Begun:
        """Dispatch the workflow. Servers that cannot return run details respond with 204 or 422."""
        client = _tool(order)
        response = _dispatch(client, order, details=True)
        if response.status == HTTPStatus.UNPROCESSABLE_ENTITY and _DETAILS in text_of(response):
            response = _dispatch(client, order, details=False)
        client.judge(response)
        if response.status == HTTPStatus.NO_CONTENT:
            return Begun()
        payload = client.mapping(response)
        return Begun(str(payload.get("workflow_run_id") or ""), link(payload.get("html_url")))

    def look(self, order: Order, run_ref: Begun) -> Seen:
        """Return the run's status."""
        client = _tool(order)
        repository = order.address.partition("/actions/workflows/")[0]
        response = client.get(f"{repository}/actions/runs/{run_ref.run_id}")
        if response.status == HTTPStatus.NOT_FOUND:
            return Seen(Phase.FAILED, _GONE, run_ref)
        return _seen(client.mapping(response), run_ref)


class _GitHub(Tool):
    """Distinguishes rate limits from permission errors, which GitHub both reports as 403.

    See "Rate limits for the REST API" in the GitHub documentation.
    """

    def judge(self, response: Answer, *fine: HTTPStatus) -> None:
        """Raise ``ToolUnavailable`` with the reset time if the request was rate limited."""
        wait = rate_limit_wait(
            response.status, response.headers, response.content, retry_after=response.wait
        )
        if wait is not None:
            until = datetime.fromtimestamp(time.time() + wait, UTC)
            raise ToolAway(
                f"GitHub rate limit exceeded until {until:%H:%M} UTC: {text_of(response)}",
                wait=wait,
            )
        super().judge(response, *fine)


def _tool(order: Order) -> Tool:
    return _GitHub(GitHubTrigger.name, github.api_headers(order.secret))


def _dispatch(client: Tool, order: Order, *, details: bool) -> Answer:
    inputs = {
        **order.parameters,
        "gatehouse_retraining_request": order.own_id,
        "gatehouse_model": order.model,
    }
    body: dict[str, Any] = {"ref": order.ref, "inputs": inputs}
    return client.post_json(
        f"{order.address}/dispatches", {**body, _DETAILS: True} if details else body
    )


def _title(run: Mapping[str, Any]) -> str:
    return f"{run.get('display_title') or ''} {run.get('name') or ''}"


def _begun(run: Mapping[str, Any]) -> Begun:
    return Begun(str(run.get("id") or ""), link(run.get("html_url")))


def _seen(run: Mapping[str, Any], run_ref: Begun) -> Seen:
    run_ref = Begun(run_ref.run_id, run_ref.url or link(run.get("html_url")))
    status, conclusion = str(run.get("status")), str(run.get("conclusion"))
    if status == "in_progress":
        return Seen(Phase.RUNNING, "The run is in progress in GitHub.", run_ref)
    if status != "completed":
        return Seen(Phase.WAITING, f"The run is waiting in GitHub ({status[:40]}).", run_ref)
    if conclusion in _WELL:
        return Seen(Phase.SUCCEEDED, f"The run ended in GitHub: {conclusion}.", run_ref)
    return Seen(Phase.FAILED, f"The run ended in GitHub: {conclusion[:40]}.", run_ref)


TRIGGERS: Final[dict[str, Trigger]] = {TriggerKind.GITHUB: GitHubTrigger()}
