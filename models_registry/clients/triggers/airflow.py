"""Airflow trigger. Creates a DAG run named after the request, so retries are safe (409).

``/api/v2`` is Airflow 3, which exchanges ``user:password`` for a token. ``/api/v1`` is Airflow 2,
which uses basic authentication. Any other secret is sent as a bearer token.
"""

from datetime import datetime
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import quote

from models_registry.clients.triggers.base import (
    RunLookup,
    RunPhase,
    RunRef,
    RunStatus,
    TrainingJob,
    TrainingToolOutcomeUnknown,
    Trigger,
)
from models_registry.clients.triggers.http_client import TrainingToolClient, build_basic_auth
from models_registry.models import TriggerKind

_PHASES: Final = {
    "queued": (
        RunPhase.WAITING,
        "The run is queued in Airflow. It stays queued while the DAG is paused.",
    ),
    "running": (RunPhase.RUNNING, "The run is in progress in Airflow."),
    "success": (RunPhase.SUCCEEDED, "The run succeeded in Airflow."),
    "failed": (RunPhase.FAILED, "The run failed in Airflow."),
}


class AirflowTrigger:
    """One DAG, such as ``https://airflow.example/api/v2/dags/train_credit``."""

    name = "Airflow"
    supports_polling = True
    is_idempotent = True

    def find(self, order: TrainingJob, since: datetime) -> RunLookup:
        """Look up the run by the request ID. A missing run is conclusive."""
        dag_run = self._get_run(_build_client(order), order)
        return RunLookup(None if dag_run is None else _build_run_ref(order))

    def begin(self, order: TrainingJob) -> RunRef:
        """Create the run. An existing run counts as success."""
        client = _build_client(order)
        body: dict[str, Any] = {
            "dag_run_id": order.own_id,
            "conf": {
                **order.parameters,
                "gatehouse_retraining_request": order.own_id,
                "gatehouse_model": order.model,
            },
        }
        if _is_airflow_3(order):
            body["logical_date"] = None  # Airflow 3 requires the field but accepts null
        client.check_status(client.post_json(f"{order.address}/dagRuns", body), HTTPStatus.CONFLICT)
        return _build_run_ref(order)

    def get_status(self, order: TrainingJob, run_ref: RunRef) -> RunStatus:
        dag_run = self._get_run(_build_client(order), order)
        if dag_run is None:
            return RunStatus(RunPhase.FAILED, "The run was deleted in Airflow.", run_ref)
        phase, message = _PHASES.get(
            str(dag_run.get("state")), (RunPhase.RUNNING, "The run exists in Airflow.")
        )
        return RunStatus(phase, message, run_ref)

    def _get_run(self, client: TrainingToolClient, order: TrainingJob) -> dict[str, Any] | None:
        response = client.get(f"{order.address}/dagRuns/{quote(order.own_id)}")
        if response.status == HTTPStatus.NOT_FOUND:
            client.parse_json(
                response, HTTPStatus.NOT_FOUND
            )  # Airflow's own 404, not a proxy's page
            return None
        return client.parse_object(response)


def _build_client(order: TrainingJob) -> TrainingToolClient:
    name = AirflowTrigger.name
    if ":" not in order.secret:
        return TrainingToolClient(name, {"authorization": f"Bearer {order.secret}"})
    if not _is_airflow_3(order):
        return TrainingToolClient(name, {"authorization": build_basic_auth(order.secret)})
    user, _, password = order.secret.partition(":")
    anonymous = TrainingToolClient(name)
    response = anonymous.post_json(
        f"{_get_base_url(order)}/auth/token", {"username": user, "password": password}
    )
    token = anonymous.parse_object(response).get("access_token")
    if not isinstance(token, str) or not token:
        raise TrainingToolOutcomeUnknown(
            "Airflow did not return a token for the configured user and password."
        )
    return TrainingToolClient(name, {"authorization": f"Bearer {token}"})


def _is_airflow_3(order: TrainingJob) -> bool:
    return "/api/v2/dags/" in order.address


def _get_base_url(order: TrainingJob) -> str:
    return order.address.rpartition("/api/v")[0]


def _build_run_ref(order: TrainingJob) -> RunRef:
    dag, run = order.address.rpartition("/")[2], quote(order.own_id)
    page = f"runs/{run}" if _is_airflow_3(order) else f"grid?dag_run_id={run}"
    return RunRef(order.own_id, f"{_get_base_url(order)}/dags/{dag}/{page}")


TRIGGERS: Final[dict[str, Trigger]] = {TriggerKind.AIRFLOW: AirflowTrigger()}
