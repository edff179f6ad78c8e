"""Artifacts that are released separately each have their own history in an environment."""

from importlib import import_module

import pytest
from django.db import connection, transaction

from deployments.findings.transitions import open_finding
from deployments.live_state.deployed_versions import get_deployed_state, get_effective_deployments
from deployments.live_state.rollback import find_rollback_release, get_active_pin, roll_back
from deployments.models import Deployment
from models_registry.models import Severity
from portal.change_requests.detail import ChangeRequestDetail
from releases.history import DeploymentHistory
from releases.models import ChangeRequest
from tests.assurance.point_in_time.test_point_in_time import deployed_versions, get_state_at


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
    assert Deployment.objects.filter(replaced_by=None).count() == 2


@pytest.mark.slow
def test_history_is_the_same_with_runtime_migrated_or_no_replacement_marks(world):
    for artifacts in ("ab", "a", "c", "b", "a", "abc", "b"):
        deploy(world, *(f"part-{artifact}" for artifact in artifacts))

    def get_history():
        ids = [None, *Deployment.objects.values_list("pk", flat=True)]
        return [get_deployed_state(world.staging.pk, before=deployment_id) for deployment_id in ids]

    marks, marked = list(Deployment.objects.values_list("replaced_by")), get_history()
    Deployment.objects.update(replaced_by=None)
    assert get_history() == marked
    with connection.cursor() as cursor:
        cursor.execute(import_module("deployments.migrations.0013_replaced_deployments").MARK)
    assert list(Deployment.objects.values_list("replaced_by")) == marks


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
    world.deployed(world.request(world.release(same, world.version("worker"))))
    assert find_rollback_release(DeploymentHistory.load(world.staging.pk)) is None


def test_older_version_of_an_unbound_artifact_does_not_reappear(world):
    deployed = [deploy(world, *item) for item in (("worker", "old"), ("old",), ("payments-api",))]
    ids = [item.deployments.get().pk for item in deployed]
    bound = {"worker", "payments-api"}
    assert get_effective_deployments(world.staging.pk, bound=bound, since=ids[-1]) == set(ids)
