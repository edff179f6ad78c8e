"""Gate adapter for GitHub's custom deployment protection rules.

Source: docs.github.com, "Creating custom deployment protection rules". GitHub sends one request per
job, accepts up to ten status reports of 1,024 characters, and waits for 30 days.

A connection with credentials has an App of its own. One without belongs to a repository assignment of
the shared App, which receives its webhooks in ``webhooks.py``.
"""

from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager
from typing import Any, Final

import orjson

from common import github
from integrations.ci_gates.base import (
    CiSystemAdapter,
    ConnectionCheck,
    GateRequestInput,
    JobState,
    RunOutcome,
)
from integrations.ci_gates.errors import WebhookRejected
from integrations.ci_gates.models import GateConnection, GateRequest
from integrations.ci_gates.secrets import load_credentials
from integrations.ci_gates.webhook_verification import check_signature, compute_signature
from integrations.github_app.access import load_app_credentials, use_repository_token
from integrations.github_app.client import AppCredentials, use_installation_token
from integrations.github_app.diagnosis import check_app_settings
from integrations.github_app.gate_events import GATE_EVENT, parse_gate_event
from integrations.github_app.models import RepositoryAssignment
from integrations.outbound.client import (
    EndpointGone,
    TransientError,
    parse_json_response,
    send_request,
)
from integrations.outbound.text import truncate_text

_MAX_COMMENT_LENGTH: Final = 1000
_NOT_PENDING_STATUSES: Final = (404, 410, 422)
"""The run was deleted or canceled, or a user has already decided."""
_STARTED_STATES: Final = frozenset({"queued", "in_progress", "success", "inactive"})
"""A job's deployment is ``waiting`` until it has passed all protection rules."""
_PERMISSIONS: Final = {"actions": "read", "deployments": "write"}


class GitHub(CiSystemAdapter):
    """Receives webhooks and responds as a GitHub App."""

    name = "github"
    title = "GitHub Actions"
    required_fields = ("url", "account", "secret", "credentials")
    max_progress_updates = 8  # GitHub allows ten
    reports_outcome = True

    def test_connection(self, connection: GateConnection) -> Iterator[ConnectionCheck]:
        """Check the App's key, permissions and events, and the shared App's access to the repository."""
        for check in check_app_settings(_load_credentials(connection), _PERMISSIONS):
            result = f"{check.name}: {check.problem or 'OK.'}"
            yield ConnectionCheck("passed" if check.passed else "failed", result)
        if not connection.credentials:
            assignment = _get_assignment(connection)
            with use_repository_token(assignment, _PERMISSIONS) as token:
                _get(assignment.api_url, token)
            yield ConnectionCheck("passed", f"The App can access {assignment}.")

    def parse_webhook(
        self, connection: GateConnection, headers: Mapping[str, str], body: bytes
    ) -> GateRequestInput | None:
        """Verify the signature of the raw body, then parse the payload."""
        if not connection.credentials:
            raise WebhookRejected("This connection uses the webhook URL of the shared GitHub App.")
        expected = f"sha256={compute_signature(connection, body, 'sha256')}"
        check_signature(expected, headers.get("x-hub-signature-256", ""), "X-Hub-Signature-256")
        if headers.get("x-github-event") != GATE_EVENT:
            return None
        event = orjson.loads(body)
        if event.get("action") != "requested":
            return None
        return parse_gate_event(connection, event, headers.get("x-github-delivery", ""))

    def send_progress(self, connection: GateConnection, request: GateRequest, text: str) -> None:
        """Post a comment without a state, which GitHub shows under the waiting job."""
        self._post(connection, request, {"comment": truncate_text(text, _MAX_COMMENT_LENGTH)})

    def send_decision(
        self, connection: GateConnection, request: GateRequest, *, approved: bool, text: str
    ) -> None:
        """Approve or reject the waiting job."""
        state = "approved" if approved else "rejected"
        decision = {"state": state, "comment": truncate_text(text, _MAX_COMMENT_LENGTH)}
        self._post(connection, request, decision, gone=_NOT_PENDING_STATUSES)

    def fetch_outcome(self, connection: GateConnection, request: GateRequest) -> RunOutcome | None:
        """Read the job's deployment status, because the run may go on to other environments.

        A canceled job also has the status ``failure``, so the run's conclusion tells them apart.
        """
        return _decide_outcome(*_fetch_job(connection, request))

    def fetch_job_state(self, connection: GateConnection, request: GateRequest) -> JobState:
        """GitHub rejects a repeated approval like one for a canceled run, so read the run instead."""
        states, conclusion = _fetch_job(connection, request)
        if states & _STARTED_STATES or conclusion == "success":
            return JobState.STARTED
        if conclusion or states & {"failure", "error"}:
            return JobState.NEVER_STARTED
        return JobState.WAITING

    def _post(
        self,
        connection: GateConnection,
        request: GateRequest,
        fields: dict[str, str],
        gone: tuple[int, ...] = (410,),
    ) -> None:
        with _use_token(connection, request, {"deployments": "write"}) as token:
            send_request(
                request.answer["url"],
                {"environment_name": request.answer.get("environment", request.named), **fields},
                github.build_github_headers(token),
                final=(400, 404, 422),
                gone=gone,
                hidden=[token],
            )


def _fetch_job(connection: GateConnection, request: GateRequest) -> tuple[set[str], str]:
    """Return the states that the job's deployment has had, and the run's conclusion if it has ended."""
    run_url = request.answer["url"].rpartition("/")[0]
    deployment_url = f"{run_url.rpartition('/actions/runs/')[0]}/deployments/{request.external_id}"
    with _use_token(connection, request, {"actions": "read", "deployments": "read"}) as token:
        # The run comes first: if it has ended, the statuses read after it are complete.
        run = _get(run_url, token)
        has_deployment = request.external_id.isdecimal()
        statuses = _get(f"{deployment_url}/statuses?per_page=100", token) if has_deployment else []
    try:
        states = {status["state"] for status in statuses}
        conclusion = str(run["conclusion"]) if run["status"] == "completed" else ""
    except (LookupError, TypeError) as error:
        raise TransientError("The response does not describe a workflow run.") from error
    return states, conclusion


def _decide_outcome(states: set[str], conclusion: str) -> RunOutcome | None:
    if "success" in states:  # a later deployment adds "inactive"
        return RunOutcome("succeeded", "success")
    if conclusion not in {"", "success", "failure"}:
        return RunOutcome("errored", conclusion)
    if "error" in states:
        return RunOutcome("errored", "error")
    if "failure" in states or conclusion == "failure":
        return RunOutcome("failed", "failure")
    return RunOutcome("succeeded", conclusion) if conclusion else None


def _get(url: str, token: str) -> Any:
    headers = github.build_github_headers(token)
    return parse_json_response(
        send_request(url, b"", headers, method="GET", gone=(404, 410), hidden=[token])
    )


def _use_token(
    connection: GateConnection, request: GateRequest, permissions: Mapping[str, str]
) -> AbstractContextManager[str]:
    """Provide a token for the request's repository only."""
    installation, repository = request.answer["installation"], request.answer["repository"]
    if not isinstance(installation, int) or not isinstance(repository, int):
        raise EndpointGone(
            "The GitHub webhook did not include an installation and a repository ID."
        )
    return use_installation_token(
        _load_credentials(connection), installation, repository, permissions
    )


def _load_credentials(connection: GateConnection) -> AppCredentials:
    if connection.credentials:
        return AppCredentials(connection.url, connection.account, load_credentials(connection))
    return load_app_credentials(_get_assignment(connection).app)


def _get_assignment(connection: GateConnection) -> RepositoryAssignment:
    rows = RepositoryAssignment.objects.select_related("app")
    assignment = rows.filter(connection=connection).first()
    if assignment is None:
        raise EndpointGone(f"{connection.account} is no longer assigned to this project.")
    return assignment


SYSTEM: Final = GitHub()
