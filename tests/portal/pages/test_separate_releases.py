"""Artifacts that are released separately each have their own history in an environment."""

from importlib import import_module

import pytest
from django.db import connection, transaction

from deployments.findings.transitions import open_finding
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.rollback import get_active_pin, roll_back
from deployments.models import Deployment
from models_registry.models import Severity
from portal.change_requests.detail import ChangeRequestDetail
from releases.history import DeploymentHistory
from releases.history.rollback_planner import plan_rollback
from releases.models import ChangeRequest
from tests.assurance.point_in_time.test_point_in_time import deployed_versions, get_state_at
from tests.support.state_history import forget_history


def deploy(world, *artifacts):
    return world.deployed(world.request(world.release(*map(world.version, artifacts))))


def revert_drift(world, request):
    """Deploy the current release again, after it drifted."""
    fields = {"place": "api", "sentence": "Changed.", "severity": Severity.CRITICAL, "facts": {}}
    with transaction.atomic():
        open_finding(world.staging, "changed_by_hand", **fields)
    return world.deployed(world.request(request.release, kind="rollback"))


def get_rolled_back():
    return list(ChangeRequest.objects.filter(state="rolled_back").order_by("number"))


@pytest.mark.slow
def test_rarely_released_artifact_stays_in_the_deployed_state(world):
    rare = deploy(world, "worker")
    for _ in range(22):
        last = deploy(world, "payments-api")
    runs = {run.artifact: run.number for run in get_deployed_state(world.staging.pk).runs}
    assert runs == {"worker": rare.number, "payments-api": last.number}
    assert set(deployed_versions(get_state_at(world))) == set(runs)
    assert world.staging.state_items.filter(ended_by=None).count() == 2


@pytest.mark.slow
def test_history_is_the_same_when_backfilled_with_or_without_replacement_marks(world):
    for artifacts in ("ab", "a", "c", "b", "a", "abc", "b"):
        deploy(world, *(f"part-{artifact}" for artifact in artifacts))

    def get_history():
        ids = [None, *Deployment.objects.values_list("pk", flat=True)]
        return [get_deployed_state(world.staging.pk, before=deployment_id) for deployment_id in ids]

    recorded = get_history()
    forget_history()
    assert get_history() == recorded
    forget_history()
    with connection.cursor() as cursor:
        cursor.execute(import_module("deployments.migrations.0013_replaced_deployments").MARK)
    assert get_history() == recorded


@pytest.mark.slow
def test_rollback_skips_a_release_that_would_leave_the_bad_version_running(world):
    good, _, bad = (
        deploy(world, artifact) for artifact in ("payments-api", "worker", "payments-api")
    )
    rollback = world.deployed(roll_back(world.staging, reason="It fails.", by=world.priya))
    assert rollback.release == good.release
    assert get_rolled_back() == [bad]


def test_rollback_marks_the_replaced_request_instead_of_the_latest(world):
    good, bad, _ = (
        deploy(world, artifact) for artifact in ("payments-api", "payments-api", "worker")
    )
    request = roll_back(world.staging, reason="It fails.", artifact="payments-api", by=world.priya)
    rollback = world.deployed(request)
    assert (rollback.release, get_rolled_back()) == (good.release, [bad])
    assert ChangeRequestDetail.load(bad.number, world.priya).data.rolled_back_by == rollback.number
    assert ChangeRequestDetail.load(rollback.number, world.priya).data.rolls_back == bad.number


def test_reverting_drift_does_not_roll_back_or_pin(world):
    approved, _ = deploy(world, "payments-api"), deploy(world, "worker")
    revert_drift(world, approved)
    assert (get_rolled_back(), get_active_pin(world.staging)) == ([], None)


def test_rollback_marks_the_original_deployment_and_its_redeployment(world):
    _, bad = deploy(world, "payments-api"), deploy(world, "payments-api")
    restored = revert_drift(world, bad)
    world.deployed(roll_back(world.staging, reason="It fails.", by=world.priya))
    assert get_rolled_back() == [bad, restored]


def test_release_that_only_adds_an_artifact_has_no_rollback_target(world):
    deploy(world, "payments-api")
    same = deploy(world, "payments-api").release.artifact_versions.get()
    worker = world.version("worker")
    type(worker).objects.filter(pk=worker.pk).update(commit=same.commit)
    world.deployed(world.request(world.release(same, worker)))
    assert plan_rollback(DeploymentHistory.load(world.staging.pk)) is None


def test_unbound_artifact_that_an_earlier_release_dropped_does_not_reappear(world):
    old, last = deploy(world, "old"), deploy(world, "payments-api")
    old.deployments.update(replaced_by=last.deployments.get().pk)
    forget_history()
    assert set(get_deployed_state(world.staging.pk).by_artifact) == {"payments-api"}
    assert len(DeploymentHistory.load(world.staging.pk).current_items) == 1
