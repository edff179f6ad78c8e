"""Stopping a deployment that a worker performs."""

import pytest

from common.leases import LeaseLost
from deployments.actions.claim import claim_deployment
from deployments.actions.finish import finish_deployment_as_succeeded
from deployments.executors.work import DeploymentBlocked
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.rollback import roll_back
from deployments.observation.artifact_rows import build_artifact_rows
from deployments.observation.display import LiveState
from deployments.observation.objects import ObservedImage
from tests.deployments.runner.test_suspension import take_turn
from tests.deployments.scenario import run
from tests.deployments.stop.support import (
    REASON,
    assert_restored_by_executor,
    on_call,
    post_stop,
    stop,
    submit_due_rollback,
)
from tests.support.api_clients import assert_problem
from tests.support.wait import wait_for


@pytest.fixture
def hung(deployed, api):
    api.pause(paused=True)
    request = deployed.request()
    assert take_turn(request).steps.get(state="running").verb == "roll_out"
    return request


def test_rollout_is_restored_without_a_rollback_request(hung, api, before):
    assert stop(hung)["messages"] == ["Gatehouse is restoring the previous state."]
    api.pause(paused=False)
    run(hung)
    assert_restored_by_executor(hung)
    assert api.digests() == {before.digest}
    assert stop(hung, lost=True)["rollback"] is None
    assert hung.state == "failed"


def test_failed_restore_submits_a_rollback_as_the_user(deployed, hung, api, before):
    stop(hung)
    api.fault("error", status=422, method="PATCH")
    run(hung)
    api.clear_faults()
    api.pause(paused=False)
    rollback = submit_due_rollback(hung)
    assert (rollback.requested_by, rollback.reason) == (on_call(hung.project), REASON)
    assert run(deployed.complete_dry_run(rollback.number)).state == "succeeded"
    assert api.digests() == {before.digest}


def test_rollback_does_not_undo_a_later_deployment(deployed, hung, api):
    stop(hung)
    api.fault("error", status=422, method="PATCH")
    run(hung)
    api.clear_faults()
    fix = deployed.request()
    take_turn(fix)
    assert submit_due_rollback(hung) is None
    assert f"{fix.label} has started since" in stop(hung)["rollback_error"]


def test_restore_can_be_declared_lost_only_after_a_stop(hung):
    assert "Stop it first" in assert_problem(post_stop(hung, lost=True), 409)["detail"]
    stop(hung)
    work = claim_deployment(hung.number, worker="celery@slow")
    assert stop(hung, lost=True)["rollback"]
    assert hung.state == "errored"
    with pytest.raises(LeaseLost):
        work.confirm()


def test_stop_after_the_workers_last_check_prevents_success(deployed):
    request = deployed.request()
    work = claim_deployment(request.number, worker="celery@one")
    work.confirm()
    stop(request)
    with pytest.raises(DeploymentBlocked):
        finish_deployment_as_succeeded(work, what="verified")


def test_stopped_rollback_returns_to_the_version_it_was_replacing(deployed, api):
    latest = deployed.version()
    run(deployed.request(latest))
    rollback = roll_back(deployed.staging, reason=REASON, by=on_call(deployed.project))
    api.pause(paused=True)
    take_turn(deployed.complete_dry_run(rollback.number))
    stop(rollback)
    api.pause(paused=False)
    run(rollback)
    assert_restored_by_executor(rollback)
    assert api.digests() == {latest.digest}


def test_post_deploy_check_is_stopped(deployed, api, before):
    deployed.on_cluster(api.url, checks=[{"kind": "quiet", "minutes": 5}])
    request = deployed.request()
    wait_for(lambda: take_turn(request).steps.last().state == "running")
    stop(request)
    run(request)
    assert_restored_by_executor(request)
    assert api.digests() == {before.digest}


def test_canary_is_stopped(scenario, api):
    scenario.on_cluster(api.url)
    scenario.bind_model(canary_percents=[10], canary_hold_seconds=120)
    good = scenario.model()
    run(scenario.request(good))
    request = scenario.request(scenario.model())
    wait_for(lambda: take_turn(request) and len(api.serves()) == 2)
    stop(request)
    run(request)
    assert_restored_by_executor(request)
    wait_for(lambda: api.serves() == {good.uri})


def test_only_a_deployments_own_images_are_attributed_to_it(hung, api):
    digests = (hung.release.artifact_versions.get().digest, f"sha256:{'f' * 64}")
    live = LiveState(
        images=tuple(
            ObservedImage("Deployment", "api", "app", "api", digest) for digest in digests
        ),
        is_known=True,
    )

    def get_statuses():
        rows = build_artifact_rows(get_deployed_state(hung.environment_id), live, ())
        return [row.status for row in rows if row.image]

    assert get_statuses() == ["deploying", "not_approved"]
    stop(hung)
    stop(hung, lost=True)
    assert get_statuses() == ["left_behind", "not_approved"]


def test_open_rollback_follows_the_executors_restore(deployed, hung, api, before):
    rollback = roll_back(deployed.staging, reason=REASON, by=on_call(hung.project))
    stop(hung)
    api.pause(paused=False)
    run(hung)
    assert run(deployed.complete_dry_run(rollback.number)).state == "succeeded"
    assert api.digests() == {before.digest}
