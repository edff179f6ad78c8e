"""A gate call and another write to the same change request do not deadlock."""

from concurrent.futures import ThreadPoolExecutor
from functools import partial

from django.db import connection, transaction
from django.db.models import Q

from audit.recording.record import record
from deployments.actions.claim import claim_deployment
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.audit_events import GateEvent
from releases.changes.locking import lock_change_request
from releases.changes.reevaluation import mark_for_evaluation
from tests import factories
from tests.support.api_clients import create_api_client
from tests.support.lock_queue import run_behind_lock
from tests.support.wait import wait_for


def is_blocking_another_session():
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT 1 FROM pg_locks "
            "WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid))"
        )
        return cursor.fetchone()


def test_losing_run_is_rejected_while_the_winner_holds_the_request(transactional_db, world):
    ci, request = factories.service_account(world.project).user, world.approve(world.request())

    def call_gate(run):
        try:
            return check_gate(world.staging, run=run, change_request=request.label, by=ci).decision
        finally:
            connection.close()

    with ThreadPoolExecutor(1) as pool:
        assert pool.submit(call_gate, "1").result() == "approved"
        with transaction.atomic():
            locked = lock_change_request(request.pk)
            loser = pool.submit(call_gate, "2")
            wait_for(is_blocking_another_session)
            facts = {"system": "Generic pipeline", "environment": "staging", "link": ""}
            record(GateEvent.OPENED, subject=locked, by=ci, **facts)
        assert loser.result() == "rejected"


def test_three_pipelines_call_the_gate_while_a_worker_claims(transactional_db, world):
    """The gate re-evaluates due requests first, and an idempotency key must not keep them locked."""
    ci = factories.service_account(world.project).user
    requests = [world.approve(world.request()) for _ in range(3)]
    with transaction.atomic():
        mark_for_evaluation(Q(environment=world.staging))
    pipelines = [
        partial(
            create_api_client(ci).post,
            f"/api/v1/projects/{world.project.slug}/environments/staging/gate/",
            {"run": request.label, "change_request": request.label},
            format="json",
            headers={"Idempotency-Key": request.label},
        )
        for request in requests
    ]
    worker = partial(claim_deployment, requests[0].number, worker="one")
    *responses, _ = run_behind_lock(requests[0], *pipelines, worker)
    decisions = [response.json().get("decision") for response in responses]
    assert decisions == ["approved", "pending", "pending"]
    assert pipelines[0]()["Idempotency-Replayed"] == "true"
