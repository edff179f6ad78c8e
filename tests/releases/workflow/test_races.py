"""Concurrent actions on a change request reach a consistent state and take effect once."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from django.db import DatabaseError, connection, transaction

from audit.models import Event
from catalog.errors import DomainError
from catalog.models import get_system_user
from deployments.actions.claim import claim_deployment
from releases.actions.activate_policy import activate_policy
from releases.actions.approve import approve
from releases.actions.create_period import create_calendar_period
from releases.actions.create_release import create_release
from releases.actions.reevaluate import reevaluate
from releases.actions.reject import reject
from releases.actions.submit import submit
from releases.actions.withdraw import withdraw
from releases.changes.locking import lock_change_request
from releases.models import Approval, ChangeRequest, PolicyVersion, Release
from releases.workflow.apply_evaluation import apply_evaluation
from tests.releases.scenario import junit
from tests.support.wait import wait_for

pytestmark = pytest.mark.django_db(transaction=True)


def at_once(*calls):
    """Run the calls in threads that start together; return their results or errors in order."""
    barrier = threading.Barrier(len(calls))
    outcomes = [None] * len(calls)

    def run(position, call):
        barrier.wait()
        try:
            outcomes[position] = call()
        except DomainError as error:
            outcomes[position] = error
        finally:
            connection.close()

    threads = [
        threading.Thread(target=run, args=(position, call)) for position, call in enumerate(calls)
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(30)
    return outcomes


def approval_call(request, by):
    digest = request.statement.digest
    return lambda: approve(request.number, statement_digest=digest, by=by)


def count_events(request, kind):
    return Event.objects.for_stream(request.audit_stream).filter(type=kind).count()


def test_lock_returns_the_statement_stored_while_it_waited(shared_scene):
    shared_scene.use_policy()
    request = shared_scene.request()

    def read_statement():
        try:
            with transaction.atomic():
                return lock_change_request(request.number).statement
        finally:
            connection.close()

    def is_waited_for():
        with connection.cursor() as cursor:
            cursor.execute(
                "SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid))"
            )
            return cursor.rowcount

    shared_scene.evidence(request.release.items.get().artifact_version, junit(passed=4))
    with ThreadPoolExecutor(1) as pool, transaction.atomic():
        locked = lock_change_request(request.number)
        apply_evaluation(locked, by=get_system_user(), why="new evidence arrived")
        waiter = pool.submit(read_statement)
        wait_for(is_waited_for)
    assert locked.statement != request.statement
    assert waiter.result().document == locked.statement.document


def test_concurrent_approvals_meet_quorum_once(shared_scene):
    shared_scene.use_policy()
    request = shared_scene.request()
    at_once(approval_call(request, shared_scene.tom), approval_call(request, shared_scene.sofia))
    request.refresh_from_db()
    assert request.state == "queued"
    assert count_events(request, "releases.all_rules_met") == 1
    assert count_events(request, "releases.queued") == 1


def test_double_click_approves_once(shared_scene):
    shared_scene.use_policy()
    request = shared_scene.request()
    outcomes = at_once(*[approval_call(request, shared_scene.tom)] * 4)
    assert sum(isinstance(outcome, ChangeRequest) for outcome in outcomes) == 1
    assert {type(o).__name__ for o in outcomes if isinstance(o, Exception)} == {"AlreadyDecided"}
    assert request.approvals.count() == 1
    assert count_events(request, "releases.approved") == 1


def test_withdrawal_wins_race_with_approval(shared_scene):
    shared_scene.use_policy()
    request = shared_scene.request()
    approve(request.number, statement_digest=request.statement.digest, by=shared_scene.tom)
    at_once(
        approval_call(request, shared_scene.sofia),
        lambda: withdraw(request.number, by=shared_scene.ci),
    )
    request.refresh_from_db()
    # A queued request can still be withdrawn, so the withdrawal always wins.
    assert request.state == "withdrawn"
    assert count_events(request, "releases.withdrawn") == 1


def test_rejection_wins_race_with_approval(shared_scene):
    shared_scene.use_policy()
    request = shared_scene.request()
    digest = request.statement.digest
    at_once(
        approval_call(request, shared_scene.tom),
        lambda: reject(
            request.number, statement_digest=digest, comment="no", by=shared_scene.sofia
        ),
    )
    request.refresh_from_db()
    assert request.state == "rejected"


def test_evidence_added_during_approval_is_evaluated(shared_scene):
    shared_scene.use_policy()
    version = shared_scene.version()
    request = shared_scene.request(shared_scene.release(version))
    at_once(
        approval_call(request, shared_scene.tom),
        approval_call(request, shared_scene.sofia),
        lambda: shared_scene.evidence(version, junit(failed=1)),
    )
    reevaluate(request.number, by=shared_scene.ci)
    request.refresh_from_db()
    assert request.state == "blocked"
    assert not request.approvals.filter(voided_at=None).exists()


def test_policy_change_during_approval_is_evaluated(shared_scene):
    shared_scene.use_policy()
    stricter = shared_scene.publish_policy(
        name="stricter", approvals=[{"name": "risk", "roles": ["risk"], "required": 1}]
    )
    request = shared_scene.request()
    at_once(
        approval_call(request, shared_scene.tom),
        approval_call(request, shared_scene.sofia),
        lambda: activate_policy(shared_scene.staging, stricter, by=shared_scene.admin),
    )
    reevaluate(request.number, by=shared_scene.ci)
    request.refresh_from_db()
    assert request.state == "awaiting_approval"
    assert [rule["name"] for rule in request.rules] == ["risk"]


def test_concurrent_submissions_create_one_request(shared_scene):
    shared_scene.use_policy()
    release = shared_scene.release()

    def submit_request():
        return submit(release, shared_scene.staging, reason="once", by=shared_scene.ci)

    at_once(*[submit_request] * 4)
    assert ChangeRequest.objects.count() == 1


def test_concurrent_release_creation_creates_one_release(shared_scene):
    version = shared_scene.version()

    def create():
        return create_release(
            shared_scene.project,
            version="1.0",
            artifact_versions=[version.pk],
            by=shared_scene.ci,
        )

    at_once(*[create] * 4)
    assert Release.objects.count() == 1


@pytest.mark.parametrize(
    ("model", "change"),
    [
        (ChangeRequest, {"state": "approved"}),
        (Approval, {"decision": "rejected"}),
        (Release, {"version": "other"}),
        (PolicyVersion, {"state": "draft"}),
    ],
)
def test_database_rejects_state_change_without_audit_event(shared_scene, model, change):
    shared_scene.use_policy()
    request = shared_scene.request()
    approve(request.number, statement_digest=request.statement.digest, by=shared_scene.tom)
    with pytest.raises(DatabaseError, match="left no audit event"), transaction.atomic():
        model.objects.update(**change)
    assert not model.objects.filter(**change).exists()


def test_database_rejects_deleting_approval_without_audit_event(shared_scene):
    shared_scene.use_policy()
    request = shared_scene.request()
    approve(request.number, statement_digest=request.statement.digest, by=shared_scene.tom)
    with pytest.raises(DatabaseError, match="left no audit event"), transaction.atomic():
        Approval.objects.all().delete()


@pytest.mark.parametrize("_", range(3))
def test_freeze_and_claim_are_serialized_in_audit_order(shared_scene, _):
    shared_scene.use_policy(approvals=[])
    request = shared_scene.request()
    fields = {"name": "Now", "reason": "An incident.", "projects": [shared_scene.project]}
    work, freeze = at_once(
        lambda: claim_deployment(request.number, worker="celery@one"),
        lambda: create_calendar_period("freeze", **fields, by=shared_scene.priya),
    )
    request.refresh_from_db()
    assert request.state == ("deploying" if work else "scheduled")
    if work:
        started = Event.objects.get(type="releases.deploying")
        assert started.pk < Event.objects.get(stream=freeze.audit_stream).pk
