"""Airflow trigger. Creates a DAG run named after the request, so retries are safe (409).

``/api/v2`` is Airflow 3, which exchanges ``user:password`` for a token. ``/api/v1`` is Airflow 2,
which uses basic authentication. Any other secret is sent as a bearer token.
"""

from datetime import datetime
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import quote

from models_registry.clients.triggers.asking import Tool, basic
from models_registry.clients.triggers.port import (
    Begun,
    Found,
    Order,
    Phase,
    Seen,
    ToolSilent,
    Trigger,
)
from models_registry.models import TriggerKind

_PHASES: Final = {
    "queued": (
        Phase.WAITING,
        "The run is queued in Airflow. It stays queued while the DAG is paused.",
    ),
    "running": (Phase.RUNNING, "The run is in progress in Airflow."),
    "success": (Phase.SUCCEEDED, "The run succeeded in Airflow."),
    "failed": (Phase.FAILED, "The run failed in Airflow."),
}


class AirflowTrigger:
    """One DAG, such as ``https://airflow.example/api/v2/dags/train_credit``."""

    name = "Airflow"
    looks = True
    repeats = True

    def find(self, order: Order, since: datetime) -> Found:
        """Look up the run by the request ID. A missing run is conclusive."""
        dag_run = self._run(_tool(order), order)
        return Found(None if dag_run is None else _begun(order))

    def begin(self, order: Order) -> Begun:
        """Create the run. An existing run counts as success."""
        client = _tool(order)
        body: dict[str, Any] = {
            "dag_run_id": order.own_id,
            "conf": {
                **order.parameters,
                "gatehouse_retraining_request": order.own_id,
                "gatehouse_model": order.model,
            },
        }
        if _is_three(order):
            body["logical_date"] = None  # Airflow 3 requires the field but accepts null
        client.judge(client.post_json(f"{order.address}/dagRuns", body), HTTPStatus.CONFLICT)
        return _begun(order)

    def look(self, order: Order, run_ref: Begun) -> Seen:
        """Return the run's state."""
        dag_run = self._run(_tool(order), order)
        if dag_run is None:
            return Seen(Phase.FAILED, "The run was deleted in Airflow.", run_ref)
        phase, message = _PHASES.get(
            str(dag_run.get("state")), (Phase.RUNNING, "The run exists in Airflow.")
        )
        return Seen(phase, message, run_ref)

    def _run(self, client: Tool, order: Order) -> dict[str, Any] | None:
        response = client.get(f"{order.address}/dagRuns/{quote(order.own_id)}")
        if response.status == HTTPStatus.NOT_FOUND:
            client.document(response, HTTPStatus.NOT_FOUND)  # Airflow's own 404, not a proxy's page
            return None
        return client.mapping(response)


def _tool(order: Order) -> Tool:
    name = AirflowTrigger.name
    if ":" not in order.secret:
        return Tool(name, {"authorization": f"Bearer {order.secret}"})
    if not _is_three(order):
        return Tool(name, {"authorization": basic(order.secret)})
    user, _, password = order.secret.partition(":")
    anonymous = Tool(name)
    response = anonymous.post_json(
        f"{_root(order)}/auth/token", {"username": user, "password": password}
    )
    token = anonymous.mapping(response).get("access_token")
    if not isinstance(token, str) or not token:
        raise ToolSilent("Airflow did not return a token for the configured user and password.")
    return Tool(name, {"authorization": f"Bearer {token}"})


def _is_three(order: Order) -> bool:
    return "/api/v2/dags/" in order.address


def _root(order: Order) -> str:
    return order.address.rpartition("/api/v")[0]


def _begun(order: Order) -> Begun:
    dag, run = order.address.rpartition("/")[2], quote(order.own_id)
    page = f"runs/{run}" if _is_three(order) else f"grid?dag_run_id={run}"
    return Begun(order.own_id, f"{_root(order)}/dags/{dag}/{page}")


TRIGGERS: Final[dict[str, Trigger]] = {TriggerKind.AIRFLOW: AirflowTrigger()}
