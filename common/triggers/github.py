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

from common import github
from common.http.guard import OutboundResponse
from common.rate_limits import get_rate_limit_delay
from common.triggers.base import (
    Job,
    RunLookup,
    RunPhase,
    RunRef,
    RunStatus,
    Trigger,
    TriggerUnavailable,
)
from common.triggers.http_client import (
    TriggerClient,
    get_error_text,
    sanitize_link,
)
from common.triggers.kinds import TriggerKind
from common.triggers.run_matching import (
    describe_unidentified_runs,
    get_search_start,
    has_request_id,
)

PER_PAGE: Final = 50
_RUN_DETAILS_FIELD: Final = "return_run_details"
_NOT_FOUND_MESSAGE: Final = (
    "The run was not found in GitHub. It was deleted, or the token cannot access it."
)
_SUCCESS_CONCLUSIONS: Final = frozenset({"success", "neutral", "skipped"})


class GitHubTrigger:
    """One workflow, such as ``https://api.github.com/repos/acme/credit/actions/workflows/train.yml``."""

    name = "GitHub"
    supports_polling = True
    is_idempotent = False

    def find(self, job: Job, since: datetime) -> RunLookup:
        """Search recent runs for one with the request ID in its name."""
        client = _build_client(job)
        listing = client.parse_object(
            client.get(
                f"{job.address}/runs",
                event="workflow_dispatch",
                created=f">={get_search_start(since):%Y-%m-%dT%H:%M:%SZ}",
                per_page=str(PER_PAGE),
            )
        )
        runs = [run for run in listing.get("workflow_runs", []) if isinstance(run, dict)]
        for run in runs:
            if job.own_id in _title(run):
                return RunLookup(_build_run_ref(run))
        unidentified = sum(not has_request_id(_title(run)) for run in runs)
        if len(runs) >= PER_PAGE or unidentified:
            return RunLookup(
                doubt=describe_unidentified_runs(self.name, "runs", unidentified or len(runs))
                + f" Add inputs.{job.id_input} to the workflow's run-name."
            )
        return RunLookup()

    def begin(self, job: Job) -> RunRef:
        """Dispatch the workflow. Servers that cannot return run details respond with 204 or 422."""
        client = _build_client(job)
        response = _dispatch(client, job, details=True)
        if (
            response.status == HTTPStatus.UNPROCESSABLE_ENTITY
            and _RUN_DETAILS_FIELD in get_error_text(response)
        ):
            response = _dispatch(client, job, details=False)
        client.check_status(response)
        if response.status == HTTPStatus.NO_CONTENT:
            return RunRef()
        payload = client.parse_object(response)
        return RunRef(
            str(payload.get("workflow_run_id") or ""), sanitize_link(payload.get("html_url"))
        )

    def get_status(self, job: Job, run_ref: RunRef) -> RunStatus:
        client = _build_client(job)
        repository = job.address.partition("/actions/workflows/")[0]
        response = client.get(f"{repository}/actions/runs/{run_ref.run_id}")
        if response.status == HTTPStatus.NOT_FOUND:
            return RunStatus(RunPhase.FAILED, _NOT_FOUND_MESSAGE, run_ref)
        return _parse_status(client.parse_object(response), run_ref)


class _GitHubClient(TriggerClient):
    """Distinguishes rate limits from permission errors, which GitHub both reports as 403.

    See "Rate limits for the REST API" in the GitHub documentation.
    """

    def check_status(self, response: OutboundResponse, *fine: HTTPStatus) -> None:
        """Raise ``TriggerUnavailable`` with the reset time if the request was rate limited."""
        wait = get_rate_limit_delay(
            response.status,
            response.headers,
            response.content,
            retry_after=response.retry_after_seconds,
        )
        if wait is not None:
            until = datetime.fromtimestamp(time.time() + wait, UTC)
            raise TriggerUnavailable(
                f"GitHub rate limit exceeded until {until:%H:%M} UTC: {get_error_text(response)}",
                wait=wait,
            )
        super().check_status(response, *fine)


def _build_client(job: Job) -> TriggerClient:
    return _GitHubClient(GitHubTrigger.name, github.build_github_headers(job.secret))


def _dispatch(client: TriggerClient, job: Job, *, details: bool) -> OutboundResponse:
    body: dict[str, Any] = {"ref": job.ref, "inputs": job.as_inputs()}
    return client.post_json(
        f"{job.address}/dispatches", {**body, _RUN_DETAILS_FIELD: True} if details else body
    )


def _title(run: Mapping[str, Any]) -> str:
    return f"{run.get('display_title') or ''} {run.get('name') or ''}"


def _build_run_ref(run: Mapping[str, Any]) -> RunRef:
    return RunRef(str(run.get("id") or ""), sanitize_link(run.get("html_url")))


def _parse_status(run: Mapping[str, Any], run_ref: RunRef) -> RunStatus:
    run_ref = RunRef(run_ref.run_id, run_ref.url or sanitize_link(run.get("html_url")))
    status, conclusion = str(run.get("status")), str(run.get("conclusion"))
    if status == "in_progress":
        return RunStatus(RunPhase.RUNNING, "The run is in progress in GitHub.", run_ref)
    if status != "completed":
        return RunStatus(
            RunPhase.WAITING, f"The run is waiting in GitHub ({status[:40]}).", run_ref
        )
    if conclusion in _SUCCESS_CONCLUSIONS:
        return RunStatus(RunPhase.SUCCEEDED, f"The run ended in GitHub: {conclusion}.", run_ref)
    return RunStatus(RunPhase.FAILED, f"The run ended in GitHub: {conclusion[:40]}.", run_ref)


TRIGGERS: Final[dict[str, Trigger]] = {TriggerKind.GITHUB: GitHubTrigger()}
