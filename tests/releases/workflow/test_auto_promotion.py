"""A release that is verified in staging is requested for production automatically."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from django.db import connection

from catalog.actions.create_environment import create_environment
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.update_environment import update_environment
from catalog.models import ConfigChange, Environment, get_system_user
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.runner.deploy import run_deployment
from releases.actions.activate_policy import activate_policy
from releases.actions.add_quarantine import add_quarantine
from releases.actions.auto_promote import auto_promote
from releases.actions.reevaluate import reevaluate
from releases.actions.unpin import unpin_environment
from releases.actions.withdraw import withdraw
from releases.clearance import check_clearance
from releases.errors import SelfApproval
from releases.models import AutoPromotion, ChangeRequest, PolicyVersion
from releases.tasks import sweep
from tests import factories
from tests.guarantees.inputs.responsibility import shows_responsibility
from tests.support.api_clients import create_api_client
from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def world(cached_world):
    update_environment(cached_world.production, auto_promote=True, by=cached_world.oskar)
    return cached_world


def run_worker():
    return auto_promote(AutoPromotion.objects.pending().get().pk)


def get_skip_reason():
    assert run_worker() is None
    return AutoPromotion.objects.latest("pk").skip_reason


def deploy(world, release, environment=None, **fields):
    return world.deployed(world.request(release, environment, **fields))


def deploy_unapproved(world, request):
    run_deployment(request.number, worker="test")
    submit_manual_result(
        request.deployments.get().pk, result="succeeded", comment="OK", by=world.omar
    )


def relabel(world, release):
    return world.release(world.version(digest=release.artifact_versions.get().digest))


def test_verified_release_opens_one_unapproved_request(world, client):
    source = deploy(world, world.release(), ticket="PAY-12")
    client.force_login(world.priya)
    assert (
        "Opening the request for production" in client.get(f"/change-requests/{source.label}/").text
    )
    request = run_worker()
    assert (request.environment, request.release) == (world.production, source.release)
    assert (request.state, request.ticket) == ("awaiting_approval", "PAY-12")
    assert request.requested_by == get_system_user()
    assert not request.approvals.exists()
    assert auto_promote(AutoPromotion.objects.get().pk) is None
    assert f"View {request.label}" in client.get(f"/change-requests/{source.label}/").text
    assert world.deployed(request).state == "deployed"


def test_failure_and_disabled_setting_promote_nothing(world):
    world.deployed(result="failed")
    assert not AutoPromotion.objects.exists()
    world.deployed()
    update_environment(world.production, auto_promote=False, by=world.oskar)
    assert get_skip_reason() == "Auto-promotion was turned off."
    world.deployed()
    assert AutoPromotion.objects.count() == 1


def test_work_of_a_deactivated_requester_is_not_promoted(world):
    world.deployed()
    deactivate_user(world.priya, by=factories.admin())
    assert get_skip_reason() == "The account of the original requester is deactivated."


@shows_responsibility("auto_promote")
def test_first_requester_cannot_approve_anywhere_in_the_chain(world):
    admin, dana = factories.admin(), factories.member("dana", world.project, "developer")
    last = create_environment(world.project, name="asia", tier="production", by=admin)
    update_environment(last, auto_promote=True, by=admin)
    activate_policy(last, PolicyVersion.objects.get(), by=admin)
    set_target(last, TargetSpec(executor="manual"), by=admin)
    deploy(world, world.release(), by=dana)
    for environment in (world.production, last):
        request = run_worker()
        assert request.environment == environment
        with pytest.raises(SelfApproval, match="promotes automatically"):
            world.approve(request, "dana")
        world.deployed(request)


@pytest.mark.parametrize("outcome", ["rejected", "withdrawn", "awaiting approval"])
def test_earlier_request_for_the_content_counts_under_any_label(world, outcome, client):
    earlier = world.request(environment=world.production)
    if outcome == "rejected":
        world.reject(earlier)
    elif outcome == "withdrawn":
        withdraw(earlier.number, by=world.priya)
    source = deploy(world, relabel(world, earlier.release))
    reason = get_skip_reason()
    assert earlier.label in reason
    assert f"({outcome})" in reason
    client.force_login(world.priya)
    assert f"automatically. {reason}" in client.get(f"/change-requests/{source.label}/").text


def test_pin_and_rolled_back_content_are_respected(world):
    good, bad = world.release(), world.release()
    for release, kind in [(good, "promotion"), (bad, "promotion"), (good, "rollback")]:
        deploy(world, release, world.production, kind=kind)
    world.deployed()
    assert "is pinned" in run_worker().held_by[0]
    unpin_environment(world.production, reason="Fixed.", by=world.omar)
    deploy(world, relabel(world, bad))
    assert "(rolled back)" in get_skip_reason()


def test_older_deployed_or_quarantined_release_is_not_promoted(world):
    older, newer, newest = world.release(), world.release(), world.release()
    deploy(world, newer, world.production)
    deploy(world, older)
    assert get_skip_reason().startswith("The newer payments-api")
    deploy(world, newer)
    assert get_skip_reason() == "It is already deployed to production."
    deploy(world, newest)
    add_quarantine(newest, reason="It corrupts data.", by=factories.admin())
    assert get_skip_reason() == "It contains quarantined content."


@pytest.mark.parametrize("cause", ["rollback in staging", "newer release in production"])
def test_open_promotion_is_superseded(world, cause):
    good = world.deployed()
    withdraw(run_worker().number, by=world.omar)
    world.deployed()
    request = world.approve(run_worker())
    assert check_clearance(request).granted
    if cause == "rollback in staging":
        deploy(world, good.release, kind="rollback")
        assert not AutoPromotion.objects.pending().exists()
    else:
        deploy(world, world.release(), world.production, kind="emergency", incident="INC-1")
    assert check_clearance(ChangeRequest.objects.get(pk=request.pk)).is_final
    assert reevaluate(request.number, by=get_system_user()).state == "superseded"


def test_protected_environment_without_approvers_needs_a_permitted_requester(world):
    world.policy("no-approvers", approvals=[])
    dana = factories.member("dana", world.project, "developer", environments=[world.staging])
    deploy_unapproved(world, world.request(by=dana))
    withdraw(run_worker().number, by=world.omar)
    update_environment(world.production, protected=True, by=world.oskar)
    deploy_unapproved(world, world.request(by=dana))
    assert "does not have permission to submit" in get_skip_reason()
    deploy_unapproved(world, world.request())
    assert run_worker().state == "queued"


def test_enabling_it_in_a_protected_environment_needs_a_second_person(world, client):
    second = factories.member("paula", world.project, "project-admin")
    update_environment(world.production, protected=True, by=world.oskar)
    api, url = create_api_client(world.oskar), "/api/v1/projects/payments/environments/production/"
    assert api.patch(url, {"auto_promote": False}, format="json").json()["auto_promote"] is False
    assert api.patch(url, {"auto_promote": True}, format="json").status_code == 202
    assert api.get(url).json()["auto_promote"] is False
    approve_config_change(ConfigChange.objects.get(), by=second)
    assert api.get(url).json()["auto_promote"] is True

    client.force_login(world.oskar)
    form = {"tier": "staging", "position": world.staging.position, "auto_promote": "on"}
    client.post("/projects/payments/environments/staging/settings/", form)
    assert Environment.objects.get(name="staging").auto_promote


def test_crashed_and_concurrent_workers_open_one_request(transactional_db, world):
    world.deployed()
    promotion = AutoPromotion.objects.get()

    def crash_after_insert(execute, sql, params, many, context):
        if "releases_gateresult" in sql:
            raise SystemExit
        return execute(sql, params, many, context)

    with connection.execute_wrapper(crash_after_insert), pytest.raises(SystemExit):
        auto_promote(promotion.pk)

    def work(_):
        try:
            return auto_promote(promotion.pk)
        finally:
            connection.close()

    with ThreadPoolExecutor(3) as pool:
        opened = [request for request in pool.map(work, range(3)) if request]
    assert len(opened) == 1
    assert list(world.production.change_requests.all()) == opened


def test_sweep_opens_a_promotion_whose_message_was_lost(world):
    world.deployed()  # the test's transaction never commits, so no message is sent
    sweep()
    assert world.production.change_requests.get().state == "awaiting_approval"
