"""Blocked trains, requests that outlive a canceled train, and warnings about missing approvers."""

import pytest
from django.core import mail

from audit.models import Event
from deployments.trains.actions.control import cancel_train, pause_train, resume_train
from deployments.trains.actions.create_train import NewRequest, StageSpec, create_train
from deployments.trains.actions.members import skip_member, start_member
from deployments.trains.models import ReleaseTrain
from deployments.trains.tasks import sweep
from releases.actions.lock_environment import lock_environment
from releases.actions.reevaluate import reevaluate
from releases.actions.withdraw import withdraw
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.trains.scenario import (
    blockers_of,
    deploy,
    fire_alert,
    newest_release,
    state_of,
    try_to_start,
)
from tests.deployments.trains.test_api import TRAINS, post
from tests.deployments.trains.test_pages import NEW, select
from tests.integrations.notifications.helpers import queue_and_send
from tests.support.api_clients import create_api_client

WARNING = "Not enough approvers"


def read(user, train):
    return create_api_client(user).get(f"{TRAINS}{train.pk}/").json()


def start(user, train, request):
    return post(user, f"{TRAINS}{train.pk}/start/", {"change_request": request.pk})


def test_a_blocked_train_says_so_and_notifies_its_creator_once(fleet, client):
    blocked = fleet.payments.request(fleet.payments.release(tested=False))
    train = fleet.create([blocked], [fleet.requests[2]], by=fleet.omar)
    document = read(fleet.omar, train)
    assert (document["state"], document["blocked"]) == ("running", True)
    assert [stage["state"] for stage in document["stages"]] == ["blocked", "waiting"]
    sweep()
    pause_train(train, by=fleet.omar)
    sweep()
    resume_train(train, by=fleet.omar)
    sweep()
    subject = f"[Gatehouse] Release train {train.label} is blocked in stage 1"
    assert queue_and_send()["omar"] == [subject]
    [message] = [message for message in mail.outbox if message.subject == subject]
    assert blocked.label not in message.body

    client.force_login(fleet.omar)
    assert "Stage 1 of 2 is blocked" in client.get(train.get_absolute_url()).text
    assert client.get("/release-trains/").context["page"].rows[0].style.label == "Blocked"
    assert client.get("/dashboard/").context["trains"][0].style.label == "Blocked"
    client.force_login(fleet.lena)
    page = client.get(train.get_absolute_url()).text
    assert "The cause is in a project that you cannot view" in page
    assert blocked.label not in page and "ayments" not in page

    skip_member(train, change_request=blocked.pk, by=fleet.omar)
    sweep()
    sweep()
    assert not read(fleet.omar, train)["blocked"]
    assert ReleaseTrain.objects.get().blocked_since is None
    assert Event.objects.filter(type="trains.blocked").count() == 1


def test_deployers_are_notified_if_a_pipeline_created_the_blocked_train(fleet):
    pipeline = factories.service_account(fleet.payments.project, "train-ci").user
    blocked = fleet.payments.request(fleet.payments.release(tested=False), by=pipeline)
    train = fleet.create([blocked], by=pipeline)
    sweep()
    subject = f"[Gatehouse] Release train {train.label} is blocked in stage 1"
    notified = {name for name, subjects in queue_and_send().items() if subject in subjects}
    assert "omar" in notified and not notified & {"lena", "tom"}


def test_a_lock_or_an_open_finding_blocks_the_train_but_its_own_order_does_not(fleet):
    first, second, _ = fleet.requests
    train = fleet.create()
    deploy(first)
    sweep()
    assert not read(fleet.omar, train)["blocked"]
    lock_environment(second.environment, reason="An incident.", by=factories.admin())
    reevaluate(second.pk, by=fleet.omar)
    assert read(fleet.omar, train)["blocked"]
    cancel_train(train, by=fleet.omar)

    fire_alert(fleet.lending.staging)
    request = fleet.lending.approve(fleet.lending.request(), "sofia")
    train = fleet.create([request])
    deploy(request)
    sweep()
    assert read(fleet.omar, train)["blocked"]


@pytest.mark.parametrize("is_from_earlier_release", [False, True])
def test_canceling_keeps_only_existing_requests_until_a_deployer_starts_them(
    fleet, is_from_earlier_release
):
    payments, lending, kept = fleet.payments, fleet.lending, fleet.requests[1]
    stages = [
        StageSpec(new_requests=[NewRequest(newest_release(lending), lending.staging)]),
        StageSpec(new_requests=[NewRequest(kept.release, payments.production)]),
    ]
    train = create_train(name="Spring", stages=stages, by=factories.admin())
    if is_from_earlier_release:
        train.members.update(is_adopted=None)
    assert start(fleet.omar, train, kept).status_code == 409
    document = post(fleet.omar, f"{TRAINS}{train.pk}/cancel/", {"keep_existing": True}).json()
    assert [s["members"][0]["state"] for s in document["stages"]] == ["withdrawn", "scheduled"]
    assert not try_to_start(kept)
    assert "waits until a user who can deploy starts it" in blockers_of(kept)
    assert kept.approvals.get().voided_at is None
    statuses = [
        start(user, train, kept).status_code for user in (fleet.lena, fleet.tom, fleet.omar)
    ]
    assert statuses == [404, 403, 200]
    assert start(fleet.omar, train, kept).status_code == 409
    assert try_to_start(kept)


def test_canceling_through_the_api_withdraws_everything_by_default(fleet):
    post(fleet.omar, f"{TRAINS}{fleet.create().pk}/cancel/")
    assert {state_of(request) for request in fleet.requests} == {"withdrawn"}


def test_kept_requests_start_in_order_and_after_the_bake_time(fleet):
    first, second, third = fleet.requests
    train = fleet.create(bake_seconds=600)
    cancel_train(train, keep_existing=True, by=fleet.omar)
    response = start(fleet.lena, train, third)
    assert (response.status_code, "before stage 1" in response.text) == (409, True)
    assert first.label not in response.text and "ayments" not in response.text
    start_member(train, change_request=first.pk, by=fleet.omar)
    deploy(first)
    assert start(fleet.omar, train, second).status_code == 409
    train.stages.update(bake_seconds=0)
    assert start(fleet.lena, train, third).status_code == 409
    withdraw(second.pk, by=fleet.priya)
    assert start(fleet.lena, train, third).status_code == 200


def test_the_page_offers_only_what_the_user_can_do_now(fleet, client):
    blocked = fleet.payments.request(fleet.payments.release(tested=False))
    kept = fleet.requests[2]
    train = fleet.create([blocked], [kept])

    def view(user):
        client.force_login(user)
        return client.get(train.get_absolute_url()).text

    assert ["You can also skip" in view(user) for user in (fleet.omar, fleet.lena)] == [True, False]
    cancel_train(train, keep_existing=True, by=fleet.omar)
    page = view(fleet.lena)
    assert "Can be started after stage 1" in page and f"Start {kept.label}" not in page
    withdraw(blocked.pk, by=fleet.priya)
    assert f"Start {kept.label}" in view(fleet.lena)
    start_member(train, change_request=kept.pk, by=fleet.lena)
    assert "continue without it" in view(fleet.lena)


def test_starting_needs_deploy_permission_and_replaces_no_approval(fleet, client):
    factories.member("nina", fleet.payments.project, "developer")
    nina = factories.person("nina")
    request = fleet.payments.request(by=nina)
    train = fleet.create([request], by=nina)
    url = train.get_absolute_url()
    client.force_login(nina)
    assert client.get(url).context["cancel_form"]["keep_existing"].value() is True
    client.post(f"{url}cancel/", {"keep_existing": "on"})
    assert f"Start {request.label}" not in client.get(url).text
    assert client.post(f"{url}start/", {"change_request": request.pk}).status_code == 403
    client.force_login(fleet.omar)
    assert f"Start {request.label}" in client.get(url).text
    assert client.post(f"{url}start/", {"change_request": request.pk}).status_code == 302
    assert (try_to_start(request), state_of(request)) == (False, "awaiting_approval")


@pytest.fixture
def only_approver(fleet, client):
    rule = {"name": "release", "roles": ["release-manager"], "required": 1}
    fleet.payments.policy("release-manager", approvals=[rule])
    client.force_login(fleet.priya)
    return client


def test_the_builder_warns_once_if_nobody_could_approve(fleet, only_approver):
    fleet.payments.release()
    data = {
        "name": "Spring",
        "shown_warnings": "",
        **select(fleet.payments, fleet.payments.production),
        **select(fleet.lending, fleet.lending.production),
    }
    assert 'name="shown_warnings"' in only_approver.get(NEW).text
    page = only_approver.post(NEW, data)
    form = page.context["form"]
    assert WARNING in page.text and not ReleaseTrain.objects.exists()
    assert [warning.split()[0] for warning in form.warnings] == ["Payments"]
    data["shown_warnings"] = form["shown_warnings"].value()
    assert only_approver.post(NEW, data).status_code == 302


def test_promote_warns_once_if_nobody_could_approve(fleet, only_approver):
    url, count = "/projects/payments/change-requests/new/", ChangeRequest.objects.count()
    data = {"release": fleet.payments.release().pk, "environment": fleet.payments.production.pk}
    page = only_approver.get(url, data)
    assert WARNING in page.text
    data |= {"kind": "promotion", "reason": "Spring."}
    assert WARNING in only_approver.post(url, {**data, "shown_warnings": ""}).text
    assert ChangeRequest.objects.count() == count
    data["shown_warnings"] = page.context["form"]["shown_warnings"].value()
    page = only_approver.post(url, data, follow=True)
    assert page.context["change_request"].state == "blocked"
    assert "1 passed, 1 with a warning" in page.text
