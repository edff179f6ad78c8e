"""GitLab triggers. Pass the request ID to a pipeline as a variable or input.

With an access token (role Maintainer, scope ``api``), an earlier pipeline can be found by its
variables. A trigger token cannot read pipelines, so a call with an unknown outcome is never retried
automatically.
"""

from collections.abc import Mapping
from datetime import datetime
from http import HTTPStatus
from typing import Any, Final

from models_registry.clients.triggers.asking import Tool, link
from models_registry.clients.triggers.port import (
    Begun,
    Found,
    Order,
    Phase,
    Seen,
    ToolRefused,
    ToolSilent,
    Trigger,
)
from models_registry.clients.triggers.traces import from_when, names_other, whose
from models_registry.models import TriggerKind

VARIABLE: Final = "GATEHOUSE_RETRAINING_REQUEST"
INPUT: Final = "gatehouse_retraining_request"
MOST_PIPELINES: Final = 20
_WAITING: Final = frozenset(
    {"created", "waiting_for_resource", "waiting_for_callback", "preparing", "pending", "scheduled"}
)
_GONE: Final = (
    "The pipeline was not found in GitLab. It was deleted, or the token cannot access it."
)
_RUNNING: Final = frozenset({"running", "canceling"})


class GitLabTrigger:
    """One project, such as ``https://gitlab.example/api/v4/projects/42``."""

    name = "GitLab"
    looks = True
    repeats = False

    def find(self, order: Order, since: datetime) -> Found:
        """Search the variables of recent pipelines for the request ID."""
        client = _tool(order)
        pipelines = _pipelines(client, order, since)
        try:
            for pipeline in pipelines:
                if order.own_id in _values(client, order, pipeline):
                    return Found(_begun(pipeline))
        except ToolRefused as error:
            return Found(doubt=f"{whose(self.name, 'pipelines', len(pipelines))} {error.sentence}")
        if len(pipelines) >= MOST_PIPELINES:
            return Found(doubt=whose(self.name, "pipelines", len(pipelines)))
        return Found()

    def begin(self, order: Order) -> Begun:
        """Create the pipeline."""
        client = _tool(order)
        body = {"ref": order.ref, **self.given(order)}
        return _begun(client.mapping(client.post_json(f"{order.address}/pipeline", body)))

    def given(self, order: Order) -> dict[str, Any]:
        """Return the variables for the new pipeline."""
        return {
            "variables": [{"key": key, "value": value} for key, value in _variables(order).items()]
        }

    def look(self, order: Order, run_ref: Begun) -> Seen:
        """Return the pipeline's status."""
        client = _tool(order)
        response = client.get(f"{order.address}/pipelines/{run_ref.run_id}")
        if response.status == HTTPStatus.NOT_FOUND:
            return Seen(Phase.FAILED, _GONE, run_ref)
        return Seen(*_standing(client.mapping(response)), run_ref)


class GitLabInputsTrigger(GitLabTrigger):
    """A trigger for a pipeline that declares inputs.

    Inputs do not require permission to set variables, and GitLab rejects undeclared ones. The API
    does not expose them, so the pipeline's ``workflow: name`` must contain the request ID.
    """

    def find(self, order: Order, since: datetime) -> Found:
        """Search the names of recent pipelines for the request ID."""
        pipelines = _pipelines(_tool(order), order, since)
        names = [str(pipeline.get("name") or "") for pipeline in pipelines]
        for name, pipeline in zip(names, pipelines, strict=True):
            if order.own_id in name:
                return Found(_begun(pipeline))
        unidentified = sum(not names_other(name) for name in names)
        if unidentified or len(pipelines) >= MOST_PIPELINES:
            return Found(
                doubt=whose(self.name, "pipelines", unidentified or len(pipelines))
                + f" Add inputs.{INPUT} to the pipeline's workflow name."
            )
        return Found()

    def given(self, order: Order) -> dict[str, Any]:
        """Return the inputs for the new pipeline."""
        builtin_inputs = {INPUT: order.own_id, "gatehouse_model": order.model}
        return {"inputs": {**order.parameters, **builtin_inputs}}


class GitLabTokenTrigger:
    """A trigger that authenticates with a pipeline trigger token."""

    name = "GitLab"
    looks = False
    repeats = False

    def find(self, order: Order, since: datetime) -> Found:
        """Report an unknown outcome, because a trigger token cannot list pipelines."""
        return Found(doubt="A GitLab trigger token cannot list pipelines.")

    def begin(self, order: Order) -> Begun:
        """Trigger the pipeline."""
        client = Tool(self.name)
        fields = {"token": order.secret, "ref": order.ref}
        fields |= {f"variables[{key}]": value for key, value in _variables(order).items()}
        return _begun(client.mapping(client.post_form(f"{order.address}/trigger/pipeline", fields)))

    def look(self, order: Order, run_ref: Begun) -> Seen:
        """Report the pipeline as waiting, because its status cannot be read."""
        return Seen(
            Phase.WAITING, "A GitLab trigger token cannot read the pipeline status.", run_ref
        )


def _pipelines(client: Tool, order: Order, since: datetime) -> list[Mapping[str, Any]]:
    """List the API-created pipelines updated since the given time, newest first."""
    pipelines = client.document(
        client.get(
            f"{order.address}/pipelines",
            source="api",
            ref=order.ref,
            updated_after=f"{from_when(since):%Y-%m-%dT%H:%M:%SZ}",
            per_page=str(MOST_PIPELINES),
        )
    )
    if not isinstance(pipelines, list):
        raise ToolSilent("GitLab returned JSON in an unexpected format.")
    return pipelines


def _tool(order: Order) -> Tool:
    return Tool(GitLabTrigger.name, {"private-token": order.secret})


def _variables(order: Order) -> dict[str, str]:
    return {**order.parameters, VARIABLE: order.own_id, "GATEHOUSE_MODEL": order.model}


def _values(client: Tool, order: Order, pipeline: Mapping[str, Any]) -> set[str]:
    response = client.get(f"{order.address}/pipelines/{int(pipeline['id'])}/variables")
    variables = client.document(response)
    return {str(variable.get("value")) for variable in variables if variable.get("key") == VARIABLE}


def _begun(pipeline: Mapping[str, Any]) -> Begun:
    return Begun(str(pipeline.get("id") or ""), link(pipeline.get("web_url")))


def _standing(pipeline: Mapping[str, Any]) -> tuple[Phase, str]:
    status = str(pipeline.get("status"))[:40]
    if status in _WAITING:
        return Phase.WAITING, f"The pipeline is waiting in GitLab ({status})."
    if status in _RUNNING:
        return Phase.RUNNING, "The pipeline is running in GitLab."
    if status == "success":
        return Phase.SUCCEEDED, "The pipeline succeeded in GitLab."
    if status == "manual":
        return Phase.RUNNING, "The pipeline is waiting for a manual job in GitLab."
    return Phase.FAILED, f"The pipeline ended in GitLab: {status}."


TRIGGERS: Final[dict[str, Trigger]] = {
    TriggerKind.GITLAB: GitLabTrigger(),
    TriggerKind.GITLAB_INPUTS: GitLabInputsTrigger(),
    TriggerKind.GITLAB_TRIGGER: GitLabTokenTrigger(),
}
