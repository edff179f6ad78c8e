"""Azure Pipelines trigger. Passes the request ID as a template parameter.

Sources: "Runs - Run Pipeline", "Runs - Get" and "Builds - List" in MicrosoftDocs/vsts-rest-api-specs
(7.1). Starting a run has no idempotency key, so an earlier one is found by its name or parameters.
"""

from collections.abc import Mapping
from datetime import datetime
from http import HTTPStatus
from typing import Any, Final

from common.http.guard import OutboundResponse
from common.triggers.base import (
    Job,
    RunLookup,
    RunPhase,
    RunRef,
    RunStatus,
    Trigger,
    TriggerRejected,
)
from common.triggers.http_client import TriggerClient, build_basic_auth, sanitize_link
from common.triggers.kinds import TriggerKind
from common.triggers.run_matching import (
    describe_unidentified_runs,
    get_search_start,
    has_request_id,
)

MAX_RUNS: Final = 50
_VERSION: Final = {"api-version": "7.1"}
_AUTOMATIC_REASONS: Final = frozenset(
    {"individualCI", "batchedCI", "schedule", "scheduleForced", "pullRequest", "buildCompletion"}
)
_NOT_FOUND_MESSAGE: Final = (
    "The run was not found in Azure Pipelines. It was deleted, or the token cannot access it."
)


class AzureTrigger:
    """One pipeline, such as ``https://dev.azure.com/acme/credit/_apis/pipelines/7``."""

    name = "Azure Pipelines"
    supports_polling = True
    is_idempotent = False

    def find(self, job: Job, since: datetime) -> RunLookup:
        """Search recent runs for the request ID. Only the Build API can list them by time."""
        client = _build_client(job)
        project, _, pipeline = job.address.rpartition("/_apis/pipelines/")
        query = {
            "definitions": pipeline,
            "minTime": f"{get_search_start(since):%Y-%m-%dT%H:%M:%SZ}",
            "queryOrder": "queueTimeDescending",
            "$top": str(MAX_RUNS),
        }
        response = client.get(f"{project}/_apis/build/builds", **query, **_VERSION)
        runs = client.parse_object(response)["value"]
        unidentified = 0
        for run in runs:
            text = f"{run.get('buildNumber')} {run.get('templateParameters')}"
            if job.own_id in text:
                return RunLookup(_build_run_ref(run))
            if not has_request_id(text) and run.get("reason") not in _AUTOMATIC_REASONS:
                unidentified += 1
        if unidentified or len(runs) >= MAX_RUNS:
            doubt = describe_unidentified_runs(self.name, "runs", unidentified or len(runs))
            return RunLookup(doubt=f"{doubt} Add parameters.{job.id_input} to the pipeline's name.")
        return RunLookup()

    def begin(self, job: Job) -> RunRef:
        """Queue a run. Azure rejects parameters that the pipeline does not declare."""
        client = _build_client(job)
        ref = job.ref if job.ref.startswith("refs/") else f"refs/heads/{job.ref}"
        body = {
            "resources": {"repositories": {"self": {"refName": ref}}},
            "templateParameters": job.as_inputs(),
        }
        response = client.post_json(
            f"{job.address}/runs?api-version={_VERSION['api-version']}", body
        )
        return _build_run_ref(client.parse_object(response))

    def get_status(self, job: Job, run_ref: RunRef) -> RunStatus:
        """A run that waits for an agent or a check is also ``inProgress``."""
        client = _build_client(job)
        response = client.get(f"{job.address}/runs/{run_ref.run_id}", **_VERSION)
        if response.status == HTTPStatus.NOT_FOUND:
            return RunStatus(RunPhase.FAILED, _NOT_FOUND_MESSAGE, run_ref)
        run = client.parse_object(response)
        if run.get("state") != "completed":
            return RunStatus(
                RunPhase.RUNNING, "The run is in progress in Azure Pipelines.", run_ref
            )
        result = str(run.get("result"))[:40]
        phase = RunPhase.SUCCEEDED if result == "succeeded" else RunPhase.FAILED
        return RunStatus(phase, f"The run ended in Azure Pipelines: {result}.", run_ref)


class _AzureClient(TriggerClient):
    """Recognizes a rejected token, for which Azure sends an empty 401, or a sign-in page with 203."""

    def check_status(self, response: OutboundResponse, *allowed: HTTPStatus) -> None:
        """Raise ``TriggerRejected`` with the scope that the token needs."""
        if response.status in {HTTPStatus.NON_AUTHORITATIVE_INFORMATION, HTTPStatus.UNAUTHORIZED}:
            raise TriggerRejected(
                "Azure Pipelines rejected the token. Check that it has not expired, belongs to this "
                "organization, and has the scope Build (Read & execute)."
            )
        super().check_status(response, *allowed)


def _build_client(job: Job) -> TriggerClient:
    """A Microsoft Entra token is a JWT. Anything else is a personal access token."""
    if job.secret.startswith("eyJ") and "." in job.secret:
        authorization = f"Bearer {job.secret}"
    else:
        authorization = build_basic_auth(job.secret if ":" in job.secret else f":{job.secret}")
    headers = {"authorization": authorization, "x-tfs-fedauthredirect": "Suppress"}
    return _AzureClient(AzureTrigger.name, headers)


def _build_run_ref(run: Mapping[str, Any]) -> RunRef:
    page = run.get("_links", {}).get("web", {})
    return RunRef(str(int(run["id"])), sanitize_link(page.get("href")))


TRIGGERS: Final[dict[str, Trigger]] = {TriggerKind.AZURE: AzureTrigger()}
