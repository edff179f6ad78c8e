"""Soak is time in which the release really ran there."""

from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.actions.submit_manual_result import submit_manual_result
from deployments.models import Deployment
from releases.actions.activate_policy import activate_policy
from releases.actions.create_policy import create_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.reevaluate import reevaluate
from releases.actions.save_policy_version import save_policy_version
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import NOBODY_SIGNS, run


@pytest.fixture
def soaking(ground):
    """Production wants what ran in staging for a day."""
    factories.member("omar", ground.project, "operator")
    ground.reached_by("manual")
    admin = factories.admin()
    asks = {**NOBODY_SIGNS, "requires": {"verified_in": ["staging"], "soak_hours": 24}}
    draft = save_policy_version(create_policy(name="soak", by=admin), document=asks, by=admin)
    activate_policy(ground.production, publish_policy(draft, by=admin), by=admin)
    return ground


def put_there(ground, hours_ago, release=None, *versions, **more):
    """Into staging, so many hours ago."""
    request = ground.asked(*versions, release=release, **more)
    submit_manual_result(
        run(request).pk, result="succeeded", comment="done", by=factories.person("omar")
    )
    when = timezone.now() - timedelta(hours=hours_ago)
    Deployment.objects.filter(change_request=request).update(started_at=when, finished_at=when)
    ChangeRequest.objects.filter(pk=request.pk).update(deployed_at=when)
    return request.release


def gate(ground, release):
    asked = ground.asked(release=release, environment=ground.production)
    return asked.gate_results.get(name="verified in staging")


def test_a_release_that_runs_there_long_enough_is_let_through(soaking):
    assert gate(soaking, put_there(soaking, 25)).outcome == "pass"


def test_a_release_that_runs_there_still_says_until_when_to_wait(soaking):
    release = put_there(soaking, 10)
    result = gate(soaking, release)
    assert result.outcome == "inconclusive"
    ready = timezone.now() + timedelta(hours=14)
    assert f"{ready:%Y-%m-%d %H}" in result.satisfied_by
    request = ChangeRequest.objects.get(environment=soaking.production)
    before = request.blocking
    assert reevaluate(request.number, by=request.requested_by).blocking == before


def test_time_in_which_something_else_ran_in_its_place_does_not_count(soaking):
    release = put_there(soaking, 30)
    put_there(soaking, 20)
    result = gate(soaking, release)
    assert result.outcome == "inconclusive"
    assert "for 10 hours of the 24 hours that the policy wants, and does not run there now" in (
        result.detail
    )
    assert "let it run for 14 hours more" in result.satisfied_by


def test_time_counts_again_from_its_return_on(soaking):
    release = put_there(soaking, 40)
    put_there(soaking, 25)
    put_there(soaking, 8, release, kind="rollback")
    assert gate(soaking, release).outcome == "inconclusive"
    Deployment.objects.filter(change_request__kind="rollback").update(
        finished_at=timezone.now() - timedelta(hours=10)
    )
    request = ChangeRequest.objects.get(environment=soaking.production)
    assert reevaluate(request.number, by=request.requested_by).state == "queued"


def test_a_bundle_soaks_while_all_of_it_runs(soaking):
    web, api = soaking.version("payments-web"), soaking.version("payments-api")
    release = put_there(soaking, 30, None, web, api)
    put_there(soaking, 10, None, soaking.version("payments-web"))
    assert "for 20 hours" in gate(soaking, release).detail


def test_the_same_bytes_again_do_not_interrupt_it(soaking):
    version = soaking.version()
    release = put_there(soaking, 30, None, version)
    put_there(soaking, 10, None, version, soaking.version("payments-web"))
    assert gate(soaking, release).outcome == "pass"
