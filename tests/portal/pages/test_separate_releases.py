"""Artifacts that are released one by one: each has its own history in an environment."""

from importlib import import_module

import pytest
from django.db import connection, transaction

from deployments.findings.transitions import open_finding
from deployments.live_state.deployed_versions import deployments_in_effect, get_deployed_state
from deployments.live_state.rollback import find_rollback_release, get_active_pin, roll_back
from deployments.models import Deployment
from models_registry.models import Severity
from portal.change_requests.detail import ChangeRequestDetail
from releases.history import DeploymentHistory
from releases.models import ChangeRequest
from tests.assurance.point_in_time.test_point_in_time import at, ran


def shipped(world, *artifacts):
    return world.deployed(world.request(world.release(*map(world.version, artifacts))))


def restore(world, request):
    """Deploy the current release again, after it drifted."""
    fields = {"place": "api", "sentence": "Changed.", "severity": Severity.CRITICAL, "facts": {}}
    with transaction.atomic():
        open_finding(world.staging, "changed_by_hand", **fields)
    return world.deployed(world.request(request.release, kind="rollback"))


def rolled_back():
    return list(ChangeRequest.objects.filter(state="rolled_back").order_by("number"))


@pytest.mark.slow
def test_what_is_seldom_released_runs_on_however_much_else_arrives(world):
    seldom = shipped(world, "worker")
    for _ in range(22):
        last = shipped(world, "payments-api")
    runs = {each.artifact: each.number for each in get_deployed_state(world.staging.pk).runs}
    assert runs == {"worker": seldom.number, "payments-api": last.number}
    assert set(ran(at(world))) == set(runs)
    assert Deployment.objects.filter(replaced_by=None).count() == 2


@pytest.mark.slow
def test_the_past_reads_the_same_marked_by_deployments_by_the_upgrade_or_not_at_all(world):
    for artifacts in ("ab", "a", "c", "b", "a", "abc", "b"):
        shipped(world, *(f"part-{each}" for each in artifacts))

    def past():
        ids = [None, *Deployment.objects.values_list("pk", flat=True)]
        return [get_deployed_state(world.staging.pk, before=each) for each in ids]

    marks, marked = list(Deployment.objects.values_list("replaced_by")), past()
    Deployment.objects.update(replaced_by=None)
    assert past() == marked
    with connection.cursor() as cursor:
        cursor.execute(import_module("deployments.migrations.0013_replaced_deployments").MARK)
    assert list(Deployment.objects.values_list("replaced_by")) == marks


@pytest.mark.slow
def test_the_way_back_passes_over_a_release_that_would_leave_the_bad_one_running(world):
    good, _, bad = (shipped(world, each) for each in ("payments-api", "worker", "payments-api"))
    back = world.deployed(roll_back(world.staging, reason="It fails.", by=world.priya))
    assert back.release == good.release
    assert rolled_back() == [bad]


def test_a_rollback_marks_what_it_replaced_and_not_what_arrived_last(world):
    good, bad, _ = (shipped(world, each) for each in ("payments-api", "payments-api", "worker"))
    asked = roll_back(world.staging, reason="It fails.", artifact="payments-api", by=world.priya)
    back = world.deployed(asked)
    assert (back.release, rolled_back()) == (good.release, [bad])
    assert ChangeRequestDetail.load(bad.number, world.priya).data.rolled_back_by == back.number
    assert ChangeRequestDetail.load(back.number, world.priya).data.rolls_back == bad.number


def test_restoring_one_artifact_rolls_no_other_back_and_pins_nothing(world):
    approved, _ = shipped(world, "payments-api"), shipped(world, "worker")
    restore(world, approved)
    assert (rolled_back(), get_active_pin(world.staging)) == ([], None)


def test_what_was_restored_and_then_rolled_back_is_rolled_back_from_its_first_arrival(world):
    _, bad = shipped(world, "payments-api"), shipped(world, "payments-api")
    restored = restore(world, bad)
    world.deployed(roll_back(world.staging, reason="It fails.", by=world.priya))
    assert rolled_back() == [bad, restored]


def test_a_release_that_only_adds_an_artifact_takes_no_other_back(world):
    shipped(world, "payments-api")
    same = shipped(world, "payments-api").release.artifact_versions.get()
    world.deployed(world.request(world.release(same, world.version("worker"))))
    assert find_rollback_release(DeploymentHistory.load(world.staging.pk)) is None


def test_an_older_version_of_what_is_bound_no_more_does_not_come_back(world):
    arrived = [shipped(world, *each) for each in (("worker", "old"), ("old",), ("payments-api",))]
    ids = [each.deployments.get().pk for each in arrived]
    bound = {"worker", "payments-api"}
    assert deployments_in_effect(world.staging.pk, bound=bound, since=ids[-1]) == set(ids)
