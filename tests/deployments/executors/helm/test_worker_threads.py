"""A Helm upgrade, whose hooks can run for minutes, never occupies a worker process."""

import threading

import pytest

from catalog.workers import external_calls
from deployments.actions.claim import claim_deployment
from deployments.models import StepState, StepType
from deployments.runner.endpoints import get_deployment_endpoint, may_run_hooks
from deployments.tasks import deploy
from tests.support.broker import capture_tasks

pytestmark = pytest.mark.core


def test_only_a_pending_helm_upgrade_may_run_hooks(payments):
    request = payments.request()
    assert not may_run_hooks(get_deployment_endpoint(request.pk), request.pk)
    assert may_run_hooks("helm:1", request.pk)
    steps = claim_deployment(request.pk, worker="worker").deployment.steps
    assert may_run_hooks("helm:1", request.pk)
    steps.filter(verb=StepType.APPLY).update(state=StepState.RUNNING)
    assert not may_run_hooks("helm:1", request.pk)


def test_long_jobs_are_postponed_and_leave_the_other_threads_free(db, monkeypatch):
    for limit in ("MAX_LONG_JOBS", "MAX_BACKGROUND_JOBS"):
        monkeypatch.setattr(external_calls, limit, 1)
    monkeypatch.setattr(external_calls, "FOREGROUND_WAIT_SECONDS", 0)
    finish, started = threading.Event(), []

    def job(key):
        started.append(key)
        assert finish.wait(30)

    def receive():
        external_calls.run_external_call("helm:1", job, 1, is_long=True)
        external_calls.run_external_call("helm:2", job, 2, is_long=True)
        external_calls.run_external_call("helm:3", job, 3)

    task = deploy.app.task(receive, name="tests.receive", shared=False)
    task.push_request(called_directly=False)
    try:
        with capture_tasks() as tasks:
            task()
    finally:
        finish.set()
        external_calls.wait_for_background_jobs()
        deploy.app.tasks.unregister(task.name)
    assert sorted(started) == [1, 3]
    assert tasks == [(task.name, 2)]
