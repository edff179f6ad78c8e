"""GitLab triggers. Pass the request ID to a pipeline as a variable or input.

With an access token (role Maintainer, scope ``api``), an earlier pipeline can be found by its
variables. A trigger token cannot read pipelines, so a call with an unknown outcome is never retried
automatically.
"""

from collections.abc import Mapping
from datetime import datetime
from http import HTTPStatus
from typing import Any, Final

from models_registry.clients.triggers.base import (
    RunLookup,
    RunPhase,
    RunRef,
    RunStatus,
    TrainingJob,
    TrainingToolOutcomeUnknown,
    TrainingToolRejected,
    Trigger,
)
from models_registry.clients.triggers.http_client import TrainingToolClient, sanitize_link
from models_registry.clients.triggers.run_matching import (
    describe_unidentified_runs,
    get_search_start,
    has_request_id,
)
from models_registry.models import TriggerKind

REQUEST_ID_VARIABLE: Final = "GATEHOUSE_RETRAINING_REQUEST"
REQUEST_ID_INPUT: Final = "gatehouse_retraining_request"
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

    def find(self, order: TrainingJob, since: datetime) -> RunLookup:
        """Search the variables of recent pipelines for the request ID."""
        client = _build_client(order)
        pipelines = _list_pipelines(client, order, since)
        try:
            for pipeline in pipelines:
                if order.own_id in _get_request_ids(client, order, pipeline):
                    return RunLookup(_build_run_ref(pipeline))
        except TrainingToolRejected as error:
            return RunLookup(
                doubt=f"{describe_unidentified_runs(self.name, 'pipelines', len(pipelines))} {error.sentence}"
            )
        if len(pipelines) >= MAX_PIPELINES:
            return RunLookup(
                doubt=describe_unidentified_runs(self.name, "pipelines", len(pipelines))
            )
        return RunLookup()

    def begin(self, order: TrainingJob) -> RunRef:
        """Create the pipeline."""
        client = _build_client(order)
        body = {"ref": order.ref, **self.build_payload(order)}
        return _build_run_ref(
            client.parse_object(client.post_json(f"{order.address}/pipeline", body))
        )

    def build_payload(self, order: TrainingJob) -> dict[str, Any]:
        """Return the variables for the new pipeline."""
        return {
            "variables": [
                {"key": key, "value": value} for key, value in _build_variables(order).items()
            ]
        }

    def get_status(self, order: TrainingJob, run_ref: RunRef) -> RunStatus:
        client = _build_client(order)
        response = client.get(f"{order.address}/pipelines/{run_ref.run_id}")
        if response.status == HTTPStatus.NOT_FOUND:
            return RunStatus(RunPhase.FAILED, _NOT_FOUND_MESSAGE, run_ref)
        return RunStatus(*_parse_status(client.parse_object(response)), run_ref)


class GitLabInputsTrigger(GitLabTrigger):
    """A trigger for a pipeline that declares inputs.

    Inputs do not require permission to set variables, and GitLab rejects undeclared ones. The API
    does not expose them, so the pipeline's ``workflow: name`` must contain the request ID.
    """

    def find(self, order: TrainingJob, since: datetime) -> RunLookup:
        """Search the names of recent pipelines for the request ID."""
        pipelines = _list_pipelines(_build_client(order), order, since)
        names = [str(pipeline.get("name") or "") for pipeline in pipelines]
        for name, pipeline in zip(names, pipelines, strict=True):
            if order.own_id in name:
                return RunLookup(_build_run_ref(pipeline))
        unidentified = sum(not has_request_id(name) for name in names)
        if unidentified or len(pipelines) >= MAX_PIPELINES:
            return RunLookup(
                doubt=describe_unidentified_runs(
                    self.name, "pipelines", unidentified or len(pipelines)
                )
                + f" Add inputs.{REQUEST_ID_INPUT} to the pipeline's workflow name."
            )
        return RunLookup()

    def build_payload(self, order: TrainingJob) -> dict[str, Any]:
        builtin_inputs = {REQUEST_ID_INPUT: order.own_id, "gatehouse_model": order.model}
        return {"inputs": {**order.parameters, **builtin_inputs}}


class GitLabTokenTrigger:
    """A trigger that authenticates with a pipeline trigger token."""

    name = "GitLab"
    supports_polling = False
    is_idempotent = False

    def find(self, order: TrainingJob, since: datetime) -> RunLookup:
        """Report an unknown outcome, because a trigger token cannot list pipelines."""
        return RunLookup(doubt="A GitLab trigger token cannot list pipelines.")

    def begin(self, order: TrainingJob) -> RunRef:
        client = TrainingToolClient(self.name)
        fields = {"token": order.secret, "ref": order.ref}
        fields |= {f"variables[{key}]": value for key, value in _build_variables(order).items()}
        return _build_run_ref(
            client.parse_object(client.post_form(f"{order.address}/trigger/pipeline", fields))
        )

    def get_status(self, order: TrainingJob, run_ref: RunRef) -> RunStatus:
        """Report the pipeline as waiting, because its status cannot be read."""
        return RunStatus(
            RunPhase.WAITING, "A GitLab trigger token cannot read the pipeline status.", run_ref
        )


def _list_pipelines(
    client: TrainingToolClient, order: TrainingJob, since: datetime
) -> list[Mapping[str, Any]]:
    """List the API-created pipelines updated since the given time, newest first."""
    pipelines = client.parse_json(
        client.get(
            f"{order.address}/pipelines",
            source="api",
            ref=order.ref,
            updated_after=f"{get_search_start(since):%Y-%m-%dT%H:%M:%SZ}",
            per_page=str(MAX_PIPELINES),
        )
    )
    if not isinstance(pipelines, list):
        raise TrainingToolOutcomeUnknown("GitLab returned JSON in an unexpected format.")
    return pipelines


def _build_client(order: TrainingJob) -> TrainingToolClient:
    return TrainingToolClient(GitLabTrigger.name, {"private-token": order.secret})


def _build_variables(order: TrainingJob) -> dict[str, str]:
    return {**order.parameters, REQUEST_ID_VARIABLE: order.own_id, "GATEHOUSE_MODEL": order.model}


def _get_request_ids(
    client: TrainingToolClient, order: TrainingJob, pipeline: Mapping[str, Any]
) -> set[str]:
    response = client.get(f"{order.address}/pipelines/{int(pipeline['id'])}/variables")
    variables = client.parse_json(response)
    return {
        str(variable.get("value"))
        for variable in variables
        if variable.get("key") == REQUEST_ID_VARIABLE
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
