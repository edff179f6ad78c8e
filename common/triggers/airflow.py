"""Airflow trigger. Creates a DAG run named after the request, so retries are safe (409).

``/api/v2`` is Airflow 3, which exchanges ``user:password`` for a token. ``/api/v1`` is Airflow 2,
which uses basic authentication. Any other secret is sent as a bearer token.
"""

from datetime import datetime
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import quote

from common.triggers.base import (
    Job,
    RunLookup,
    RunPhase,
    RunRef,
    RunStatus,
    Trigger,
    TriggerOutcomeUnknown,
)
from common.triggers.http_client import TriggerClient, build_basic_auth
from common.triggers.kinds import TriggerKind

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

    def find(self, job: Job, since: datetime) -> RunLookup:
        """Look up the run by the request ID. A missing run is conclusive."""
        dag_run = self._get_run(_build_client(job), job)
        return RunLookup(None if dag_run is None else _build_run_ref(job))

    def begin(self, job: Job) -> RunRef:
        """Create the run. An existing run counts as success."""
        client = _build_client(job)
        body: dict[str, Any] = {
            "dag_run_id": job.own_id,
            "conf": job.as_inputs(),
        }
        if _is_airflow_3(job):
            body["logical_date"] = None  # Airflow 3 requires the field but accepts null
        client.check_status(client.post_json(f"{job.address}/dagRuns", body), HTTPStatus.CONFLICT)
        return _build_run_ref(job)

    def get_status(self, job: Job, run_ref: RunRef) -> RunStatus:
        dag_run = self._get_run(_build_client(job), job)
        if dag_run is None:
            return RunStatus(RunPhase.FAILED, "The run was deleted in Airflow.", run_ref)
        phase, message = _PHASES.get(
            str(dag_run.get("state")), (RunPhase.RUNNING, "The run exists in Airflow.")
        )
        return RunStatus(phase, message, run_ref)

    def _get_run(self, client: TriggerClient, job: Job) -> dict[str, Any] | None:
        response = client.get(f"{job.address}/dagRuns/{quote(job.own_id)}")
        if response.status == HTTPStatus.NOT_FOUND:
            client.parse_json(
                response, HTTPStatus.NOT_FOUND
            )  # Airflow's own 404, not a proxy's page
            return None
        return client.parse_object(response)


def _build_client(job: Job) -> TriggerClient:
    name = AirflowTrigger.name
    if ":" not in job.secret:
        return TriggerClient(name, {"authorization": f"Bearer {job.secret}"})
    if not _is_airflow_3(job):
        return TriggerClient(name, {"authorization": build_basic_auth(job.secret)})
    user, _, password = job.secret.partition(":")
    anonymous = TriggerClient(name)
    response = anonymous.post_json(
        f"{_get_base_url(job)}/auth/token", {"username": user, "password": password}
    )
    token = anonymous.parse_object(response).get("access_token")
    if not isinstance(token, str) or not token:
        raise TriggerOutcomeUnknown(
            "Airflow did not return a token for the configured user and password."
        )
    return TriggerClient(name, {"authorization": f"Bearer {token}"})


def _is_airflow_3(job: Job) -> bool:
    return "/api/v2/dags/" in job.address


def _get_base_url(job: Job) -> str:
    return job.address.rpartition("/api/v")[0]


def _build_run_ref(job: Job) -> RunRef:
    dag, run = job.address.rpartition("/")[2], quote(job.own_id)
    page = f"runs/{run}" if _is_airflow_3(job) else f"grid?dag_run_id={run}"
    return RunRef(job.own_id, f"{_get_base_url(job)}/dags/{dag}/{page}")


TRIGGERS: Final[dict[str, Trigger]] = {TriggerKind.AIRFLOW: AirflowTrigger()}
