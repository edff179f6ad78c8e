"""GitLab triggers. Pass the request ID to a pipeline as a variable or input.

With an access token (role Maintainer, scope ``api``), an earlier pipeline can be found by its
variables. A trigger token cannot read pipelines, so a call with an unknown outcome is never retried
automatically.
"""

from collections.abc import Mapping
from datetime import datetime
from http import HTTPStatus
from typing import Any, Final

from common.triggers.base import (
    Job,
    RunLookup,
    RunPhase,
    RunRef,
    RunStatus,
    Trigger,
    TriggerOutcomeUnknown,
    TriggerRejected,
)
from common.triggers.http_client import TriggerClient, sanitize_link
from common.triggers.kinds import TriggerKind
from common.triggers.run_matching import (
    describe_unidentified_runs,
    get_search_start,
    has_request_id,
)

MAX_PIPELINES: Final = 20
_WAITING: Final = frozenset(
    {"created", "waiting_for_resource", "waiting_for_callback", "preparing", "pending", "scheduled"}
)
_NOT_FOUND_MESSAGE: Final = (
    "The pipeline was not found in GitLab. It was deleted, or the token cannot access it."
)
_RUNNING: Final = frozenset({"running", "canceling"})


class GitLabTrigger:
    """One project, such as ``https://gitlab.example/api/v4/projects/42``."""

    name = "GitLab"
    supports_polling = True
    is_idempotent = False

    def find(self, job: Job, since: datetime) -> RunLookup:
        """Search the variables of recent pipelines for the request ID."""
        client = _build_client(job)
        pipelines = _list_pipelines(client, job, since)
        try:
            for pipeline in pipelines:
                if job.own_id in _get_request_ids(client, job, pipeline):
                    return RunLookup(_build_run_ref(pipeline))
        except TriggerRejected as error:
            return RunLookup(
                doubt=f"{describe_unidentified_runs(self.name, 'pipelines', len(pipelines))} {error.sentence}"
            )
        if len(pipelines) >= MAX_PIPELINES:
            return RunLookup(
                doubt=describe_unidentified_runs(self.name, "pipelines", len(pipelines))
            )
        return RunLookup()

    def begin(self, job: Job) -> RunRef:
        """Create the pipeline."""
        client = _build_client(job)
        body = {"ref": job.ref, **self.build_payload(job)}
        return _build_run_ref(
            client.parse_object(client.post_json(f"{job.address}/pipeline", body))
        )

    def build_payload(self, job: Job) -> dict[str, Any]:
        """Return the variables for the new pipeline."""
        return {
            "variables": [{"key": key, "value": value} for key, value in job.as_variables().items()]
        }

    def get_status(self, job: Job, run_ref: RunRef) -> RunStatus:
        client = _build_client(job)
        response = client.get(f"{job.address}/pipelines/{run_ref.run_id}")
        if response.status == HTTPStatus.NOT_FOUND:
            return RunStatus(RunPhase.FAILED, _NOT_FOUND_MESSAGE, run_ref)
        return RunStatus(*_parse_status(client.parse_object(response)), run_ref)


class GitLabInputsTrigger(GitLabTrigger):
    """A trigger for a pipeline that declares inputs.

    Inputs do not require permission to set variables, and GitLab rejects undeclared ones. The API
    does not expose them, so the pipeline's ``workflow: name`` must contain the request ID.
    """

    def find(self, job: Job, since: datetime) -> RunLookup:
        """Search the names of recent pipelines for the request ID."""
        pipelines = _list_pipelines(_build_client(job), job, since)
        names = [str(pipeline.get("name") or "") for pipeline in pipelines]
        for name, pipeline in zip(names, pipelines, strict=True):
            if job.own_id in name:
                return RunLookup(_build_run_ref(pipeline))
        unidentified = sum(not has_request_id(name) for name in names)
        if unidentified or len(pipelines) >= MAX_PIPELINES:
            return RunLookup(
                doubt=describe_unidentified_runs(
                    self.name, "pipelines", unidentified or len(pipelines)
                )
                + f" Add inputs.{job.id_input} to the pipeline's workflow name."
            )
        return RunLookup()

    def build_payload(self, job: Job) -> dict[str, Any]:
        return {"inputs": job.as_inputs()}


class GitLabTokenTrigger:
    """A trigger that authenticates with a pipeline trigger token."""

    name = "GitLab"
    supports_polling = False
    is_idempotent = False

    def find(self, job: Job, since: datetime) -> RunLookup:
        """Report an unknown outcome, because a trigger token cannot list pipelines."""
        return RunLookup(doubt="A GitLab trigger token cannot list pipelines.")

    def begin(self, job: Job) -> RunRef:
        client = TriggerClient(self.name)
        fields = {"token": job.secret, "ref": job.ref}
        # A project can forbid pipeline variables, but not inputs (docs.gitlab.com, "CI/CD inputs").
        group, values = (
            ("inputs", job.as_inputs()) if job.prefers_inputs else ("variables", job.as_variables())
        )
        fields |= {f"{group}[{key}]": value for key, value in values.items()}
        return _build_run_ref(
            client.parse_object(client.post_form(f"{job.address}/trigger/pipeline", fields))
        )

    def get_status(self, job: Job, run_ref: RunRef) -> RunStatus:
        """Report the pipeline as waiting, because its status cannot be read."""
        return RunStatus(
            RunPhase.WAITING, "A GitLab trigger token cannot read the pipeline status.", run_ref
        )


def _list_pipelines(client: TriggerClient, job: Job, since: datetime) -> list[Mapping[str, Any]]:
    """List the API-created pipelines updated since the given time, newest first."""
    pipelines = client.parse_json(
        client.get(
            f"{job.address}/pipelines",
            source="api",
            ref=job.ref,
            updated_after=f"{get_search_start(since):%Y-%m-%dT%H:%M:%SZ}",
            per_page=str(MAX_PIPELINES),
        )
    )
    if not isinstance(pipelines, list):
        raise TriggerOutcomeUnknown("GitLab returned JSON in an unexpected format.")
    return pipelines


def _build_client(job: Job) -> TriggerClient:
    return TriggerClient(GitLabTrigger.name, {"private-token": job.secret})


def _get_request_ids(client: TriggerClient, job: Job, pipeline: Mapping[str, Any]) -> set[str]:
    response = client.get(f"{job.address}/pipelines/{int(pipeline['id'])}/variables")
    variables = client.parse_json(response)
    return {
        str(variable.get("value"))
        for variable in variables
        if variable.get("key") == job.id_variable
    }


def _build_run_ref(pipeline: Mapping[str, Any]) -> RunRef:
    return RunRef(str(pipeline.get("id") or ""), sanitize_link(pipeline.get("web_url")))


def _parse_status(pipeline: Mapping[str, Any]) -> tuple[RunPhase, str]:
    status = str(pipeline.get("status"))[:40]
    if status in _WAITING:
        return RunPhase.WAITING, f"The pipeline is waiting in GitLab ({status})."
    if status in _RUNNING:
        return RunPhase.RUNNING, "The pipeline is running in GitLab."
    if status == "success":
        return RunPhase.SUCCEEDED, "The pipeline succeeded in GitLab."
    if status == "manual":
        return RunPhase.RUNNING, "The pipeline is waiting for a manual job in GitLab."
    return RunPhase.FAILED, f"The pipeline ended in GitLab: {status}."


TRIGGERS: Final[dict[str, Trigger]] = {
    TriggerKind.GITLAB: GitLabTrigger(),
    TriggerKind.GITLAB_INPUTS: GitLabInputsTrigger(),
    TriggerKind.GITLAB_TRIGGER: GitLabTokenTrigger(),
}
