"""Each environment runs one deployment at a time. Other requests wait and are never lost."""

import threading
from contextlib import nullcontext
from datetime import timedelta

import pytest
from celery.exceptions import SoftTimeLimitExceeded
from django.db import IntegrityError, OperationalError, connection
from django.utils import timezone

from audit.models import Event
from catalog.errors import DomainError
from catalog.workers.enqueue import suppress_tasks
from common.leases import LeaseLost
from deployments.actions.claim import claim_deployment
from deployments.actions.finish import finish_deployment_as_succeeded
from deployments.actions.release_lease import release_lease
from deployments.executors.work import get_lease_expiry
from deployments.lifecycle.queue import find_unclaimed_requests
from deployments.models import Deployment, StepType
from deployments.runner.deploy import run_deployment
from deployments.tasks import sweep
from devkit.foreground import deploy_and_wait
from releases.actions.withdraw import withdraw
from releases.changes.queue import DEPLOY_TASK
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import SandboxApi, expire_lease, run
from tests.support.broker import capture_tasks, get_keys


@pytest.fixture
def manual(scenario):
    """Manual staging, where a deployment occupies the environment until the test ends it."""
    scenario.set_executor("manual")
    return scenario


def run_concurrently(*calls):
    """Run the calls concurrently, each in a thread with its own connection."""
    barrier = threading.Barrier(len(calls))
    errors = []

    def run_call(call):
        try:
            barrier.wait()
            call()
        except Exception as error:  # noqa: BLE001 -- reported below
            errors.append(error)
        finally:
            connection.close()

    threads = [threading.Thread(target=run_call, args=(call,)) for call in calls]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(60)
    assert errors == []


def test_second_request_waits_while_first_is_deploying(manual):
    first, second = manual.request(), manual.request()
    run(first)
    assert run(second) is None
    assert (first.state, second.state) == ("deploying", "queued")


def test_other_environments_do_not_wait(manual):
    manual.set_executor("manual", manual.production)
    staging, production = manual.request(), manual.request(environment=manual.production)
    run(staging)
    run(production)
    assert (staging.state, production.state) == ("deploying", "deploying")


def test_oldest_request_is_deployed_first(manual):
    first, second = manual.request(), manual.request()
    with capture_tasks(scheduled=False) as tasks:
        assert run(second) is None
    assert get_keys(tasks, DEPLOY_TASK) == [first.number]


def test_success_enqueues_next_request(scenario, api):
    scenario.on_cluster(api.url)
    scenario.bind()
    first, second = scenario.request(), scenario.request()
    with capture_tasks(scheduled=False) as tasks:
        run(first)
    assert first.state == "deployed"
    assert get_keys(tasks, DEPLOY_TASK) == [second.number]


def test_failure_enqueues_next_request(scenario):
    first, second = scenario.request(), scenario.request()
    with capture_tasks(scheduled=False) as tasks:
        run(first)
    assert first.state == "failed"
    assert get_keys(tasks, DEPLOY_TASK) == [second.number]


def test_sweep_recovers_lost_task(manual):
    with suppress_tasks(), capture_tasks() as tasks:
        change_request = manual.request()
    assert tasks == []
    with capture_tasks(scheduled=False) as tasks:
        sweep()
    assert get_keys(tasks, DEPLOY_TASK) == [change_request.number]


def test_sweep_skips_requests_that_must_wait(manual):
    first, _ = manual.request(), manual.request()
    run(first)
    assert list(find_unclaimed_requests()) == []


def test_withdrawn_request_is_not_started(manual):
    change_request = manual.request()
    withdraw(change_request.number, comment="not today", by=factories.person("priya"))
    assert run(change_request) is None
    assert change_request.state == "withdrawn"


def test_request_that_needs_new_approval_is_not_started(manual):
    change_request = manual.request()
    rule = {"name": "security", "roles": ["security"], "required": 1}
    manual.policy("somebody-signs", approvals=[rule])
    assert run(change_request) is None
    assert change_request.state == "awaiting_approval"


def test_unknown_request_number_is_ignored(db):
    run_deployment(4711, worker="celery@one")


def test_finished_request_is_not_started_again(scenario):
    change_request = scenario.request()
    run(change_request)
    run(change_request)
    assert Deployment.objects.count() == 1


def test_worker_without_lease_cannot_write(payments):
    change_request = payments.request()
    asleep = claim_deployment(change_request.number, worker="celery@asleep")
    expire_lease(asleep.deployment)
    awake = claim_deployment(change_request.number, worker="celery@awake")
    step = asleep.step(StepType.PLAN)
    for write in (
        lambda: asleep.begin(step),
        lambda: asleep.say(step, "still here"),
        lambda: asleep.done(step, "done"),
        asleep.confirm,
        asleep.start_verification,
        lambda: finish_deployment_as_succeeded(asleep, what="nothing"),
    ):
        with pytest.raises(LeaseLost):
            write()
    awake.confirm()
    change_request.refresh_from_db()
    assert change_request.state == "deploying"
    assert set(Deployment.objects.get().steps.values_list("state", flat=True)) == {"pending"}


def test_worker_without_lease_does_not_change_cluster(payments, api, monkeypatch):
    from deployments.executors.kubernetes import apply_step, executor  # noqa: PLC0415 -- patched by this test

    change_request = payments.request()
    real = apply_step.apply

    def apply_after_losing_lease(work, cluster, placements):
        expire_lease(work.deployment)
        claim_deployment(change_request.number, worker="celery@awake")
        real(work, cluster, placements)

    monkeypatch.setattr(executor.apply_step, "apply", apply_after_losing_lease)
    run_deployment(change_request.number, worker="celery@asleep")
    assert not api.workload().exists
    assert Deployment.objects.get().worker == "celery@awake"


def test_valid_lease_cannot_be_claimed(payments):
    change_request = payments.request()
    assert claim_deployment(change_request.number, worker="celery@one")
    assert claim_deployment(change_request.number, worker="celery@two") is None


def test_heartbeat_renews_lease(payments, monkeypatch):
    work = claim_deployment(payments.request().number, worker="celery@one")
    before = Deployment.objects.get().lease_until
    work.keep()
    assert Deployment.objects.get().lease_until == before
    work._renewed_at -= 10
    work.keep()
    assert Deployment.objects.get().lease_until > before


def test_sweep_shortens_lease_after_clock_is_set_back(payments):
    claim_deployment(payments.request().number, worker="celery@gone")
    tomorrow = timezone.now() + timedelta(days=1)
    Deployment.objects.update(lease_until=tomorrow, try_again_at=tomorrow)
    sweep()
    deployment = Deployment.objects.get()
    assert deployment.lease_until <= get_lease_expiry()
    expire_lease(deployment)
    assert Deployment.objects.abandoned().get() == deployment


def test_released_lease_can_be_claimed_immediately(payments):
    change_request = payments.request()
    work = claim_deployment(change_request.number, worker="celery@one")
    with capture_tasks(scheduled=False) as tasks:
        release_lease(work)
    assert get_keys(tasks, DEPLOY_TASK) == [change_request.number]
    assert claim_deployment(change_request.number, worker="celery@two")
    assert not Event.objects.filter(type="deployments.taken_over").exists()
    release_lease(work)  # the first worker no longer holds the lease
    assert Deployment.objects.get().worker == "celery@two"


@pytest.mark.parametrize("signal", [SoftTimeLimitExceeded, SystemExit, KeyboardInterrupt])
def test_interrupted_task_releases_lease_and_requeues(payments, api, monkeypatch, signal):
    from deployments.executors.kubernetes import executor as kubernetes  # noqa: PLC0415 -- patched by this test

    def interrupted(*args):
        raise signal

    change_request = payments.request()
    with monkeypatch.context() as patched:
        patched.setattr(kubernetes.rollout_step, "roll_out", interrupted)
        with (
            capture_tasks(scheduled=False) as tasks,
            nullcontext() if signal is SoftTimeLimitExceeded else pytest.raises(signal),
        ):
            run(change_request)
    assert get_keys(tasks, DEPLOY_TASK) == [change_request.number]
    deployment = run(change_request, "celery@two")
    assert (deployment.state, deployment.tries) == ("succeeded", 0)


def test_database_outage_leaves_lease_to_expire(payments, api, monkeypatch):
    from deployments.executors.kubernetes import executor as kubernetes  # noqa: PLC0415 -- patched by this test

    def lose_database(*args):
        raise OperationalError

    change_request = payments.request()
    with monkeypatch.context() as patched:
        patched.setattr(kubernetes.rollout_step, "roll_out", lose_database)
        with pytest.raises(OperationalError):
            run(change_request)
    deployment = Deployment.objects.get()
    assert (deployment.worker, deployment.tries) == ("celery@one", 0)
    expire_lease(deployment)
    assert run(change_request, "celery@two").state == "succeeded"


def test_concurrent_workers_deploy_request_once(shared_scenario, sandbox_cluster):
    api = SandboxApi(sandbox_cluster.url)
    api.namespace()
    shared_scenario.on_cluster(api.url)
    shared_scenario.bind()
    version = shared_scenario.version()
    change_request = shared_scenario.request(version)
    run_concurrently(
        *(
            lambda name=name: deploy_and_wait(change_request.number, worker=name)
            for name in ("celery@one", "celery@two", "celery@three", "celery@four")
        )
    )
    change_request.refresh_from_db()
    assert change_request.state == "deployed"
    assert Deployment.objects.count() == 1
    types = list(Event.objects.order_by("pk").values_list("type", flat=True))
    assert types.count("deployments.started") == 1
    assert types.count("deployments.applied") == 1
    assert types.count("releases.deployed") == 1
    assert api.digests() == {version.digest}


def test_only_one_worker_takes_over_expired_lease(shared_scenario):
    shared_scenario.set_executor("manual")
    change_request = shared_scenario.request()
    work = claim_deployment(change_request.number, worker="celery@dead")
    expire_lease(work.deployment)
    claims = []
    run_concurrently(
        *(
            lambda name=name: claims.append(claim_deployment(change_request.number, worker=name))
            for name in ("celery@one", "celery@two", "celery@three")
        )
    )
    assert len([work for work in claims if work]) == 1
    assert Event.objects.filter(type="deployments.taken_over").count() == 1


def test_concurrent_requests_for_one_environment_are_serialized(shared_scenario):
    shared_scenario.set_executor("manual")
    numbers = [shared_scenario.request().number for _ in range(3)]
    run_concurrently(*(lambda n=n: run_deployment(n, worker=f"celery@{n}") for n in numbers))
    states = list(ChangeRequest.objects.filter(pk__in=numbers).values_list("state", flat=True))
    assert sorted(states) == ["deploying", "queued", "queued"]
    assert ChangeRequest.objects.get(state="deploying").number == min(numbers)


def test_either_deploy_or_withdraw_wins_race(shared_scenario):
    shared_scenario.set_executor("manual")
    change_request = shared_scenario.request()
    errors = []

    def try_withdraw():
        try:
            withdraw(change_request.number, comment="no", by=factories.person("priya"))
        except DomainError as error:
            errors.append(error)

    run_concurrently(
        try_withdraw, lambda: run_deployment(change_request.number, worker="celery@one")
    )
    change_request.refresh_from_db()
    started = Deployment.objects.exists()
    assert change_request.state == ("deploying" if started else "withdrawn")
    assert bool(errors) == started


def test_database_rejects_finishing_deployment_without_audit_event(shared_scenario):
    shared_scenario.set_executor("manual")
    change_request = shared_scenario.request()
    run(change_request)
    with pytest.raises(IntegrityError, match="left no audit event"):
        Deployment.objects.update(state="succeeded", finished_at=timezone.now())
