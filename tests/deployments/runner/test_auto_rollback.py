"""What fails its verification is taken back by itself where policy allows it, by the policy's own rule."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from django.db import connections, transaction

from catalog.models import get_system_user
from deployments.actions.claim import claim_deployment
from deployments.lifecycle.transitions import mark_errored
from deployments.live_state.rollback import get_active_pin
from deployments.models import Deployment
from deployments.runner.auto_rollback import submit_auto_rollback
from models_registry.models import Finding
from releases.actions.create_period import create_period
from releases.changes.list_rows import get_change_request_url
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import Ground, abandon, run
from tests.deployments.webhook_receiver import Receiver

BY_ITSELF = {"approvals": [], "after_failed_verification": True}
GOOD, BAD = [(200, {}, b"")], [(503, {}, b"")]


@pytest.fixture
def health():
    receiver = Receiver()
    receiver.answers = GOOD
    yield receiver
    receiver.stop()


def watched(ground: Ground, api, health) -> Ground:
    """Staging keeps what answers well, and goes back by itself."""
    check = {"kind": "http", "address": health.url, "name": "Health", "minutes": 0}
    ground.on_cluster(api.url, checks=[check])
    ground.bind()
    ground.policy("by-itself", rollback=BY_ITSELF)
    return ground


@pytest.fixture
def payments(ground, api, health):
    return watched(ground, api, health)


def failed(payments, health) -> Deployment:
    """Put something there that does not hold; what ran before answers well again."""
    request = payments.request()
    health.answers = BAD
    deployment = run(request)
    health.answers = GOOD
    assert (deployment.state, deployment.is_to_take_back) == ("failed", True), deployment.reason
    return deployment


def try_again(deployment: Deployment) -> list[ChangeRequest]:
    """Ask as a worker does after another was killed before it could note that it had asked."""
    Deployment.objects.filter(pk=deployment.pk).update(is_to_take_back=True)
    submit_auto_rollback(deployment.pk)
    return list(ChangeRequest.objects.filter(kind="rollback"))


def test_it_is_asked_for_once_carried_out_and_pinned(payments, api, health):
    before = payments.version()
    run(payments.request(before))
    deployment = failed(payments, health)
    submit_auto_rollback(deployment.pk)
    [back] = try_again(deployment)
    assert (back.takes_back, back.requested_by) == (deployment.change_request, get_system_user())
    assert "Health: It does not hold. It answers 503." in back.reason
    assert run(payments.looked_at(back.number)).state == "succeeded"
    assert api.digests() == {before.digest}
    assert get_active_pin(payments.staging).change_request == back
    assert try_again(deployment) == [back]


def test_its_page_waits_for_the_rollback_and_they_lead_to_each_other(payments, health, client):
    run(payments.request())
    deployment = failed(payments, health)
    client.force_login(factories.person("priya"))
    page = get_change_request_url(deployment.change_request_id)
    assert "hx-trigger" in client.get(page).content.decode()
    [back] = try_again(deployment)
    told = client.get(page).content.decode()
    assert f'<a href="{get_change_request_url(back.number)}">{back.label}</a>' in told
    assert "hx-trigger" not in told
    assert f'<a href="{page}">' in client.get(get_change_request_url(back.number)).content.decode()


def test_whoever_signs_reads_of_it_before(payments):
    assert any("the portal asks for a rollback" in each for each in payments.asked().notices)
    payments.policy("people-ask")
    assert not any("the portal asks" in each for each in payments.asked().notices)


def test_a_policy_that_does_not_say_so_leaves_it_to_people(payments, health):
    payments.policy("people-ask", rollback={"approvals": []})
    request = payments.request()
    health.answers = BAD
    assert not run(request).is_to_take_back


def test_it_gives_way_to_what_arrives_there_first(payments, health):
    run(payments.request())
    first = payments.request(kind="emergency", incident="INC-1")
    second = payments.request(
        kind="emergency", incident="INC-2"
    )  # a promotion would wait for the rollback
    health.answers = BAD
    deployment = run(first)
    health.answers = GOOD
    started = claim_deployment(
        second.number, worker="celery@one"
    )  # a queued rollback would go first
    [back] = try_again(deployment)
    back = payments.looked_at(back.number)
    assert back.state == "queued"
    abandon(started.deployment)
    assert run(second).state == "succeeded"
    assert run(back) is None
    assert (back.state, get_active_pin(payments.staging)) == ("superseded", None)
    ChangeRequest.objects.filter(pk=back.pk).update(takes_back=None)
    assert try_again(deployment) == [back]


def test_silence_takes_nothing_back(payments):
    request = payments.request()
    claim_deployment(request.number, worker="celery@dead")
    deployment = request.deployments.get()
    deployment.steps.create(position=99, verb="verify", title="Health", state="running")
    with transaction.atomic():
        mark_errored(
            Deployment.objects.lock_with_request(deployment.pk), why="The cluster is silent."
        )
    deployment.refresh_from_db()
    assert (deployment.state, deployment.is_to_take_back) == ("errored", False)


def test_what_failed_is_nothing_to_go_back_to(payments, health):
    release = payments.sealed(payments.version())
    run(payments.asked(release=release))
    again = payments.asked(release=release)
    health.answers = BAD
    deployment = run(again)
    submit_auto_rollback(deployment.pk)
    assert not ChangeRequest.objects.filter(kind="rollback").exists()
    assert "What ran there before is the same" in Finding.objects.get().sentence


def test_a_freeze_holds_it_as_any_other_change(payments, health):
    run(payments.request())
    deployment = failed(payments, health)
    about = {"name": "Year end", "reason": "Stop.", "projects": [payments.project]}
    create_period("freeze", **about, by=factories.person("priya"))
    [back] = try_again(deployment)
    back = payments.looked_at(back.number)
    assert back.state == "scheduled"
    assert "Year end" in back.held_by[0]


def test_without_anything_to_go_back_to_people_find_it_in_their_inbox(payments, health, client):
    deployment = failed(payments, health)
    for _ in range(2):
        submit_auto_rollback(deployment.pk)
    assert not ChangeRequest.objects.filter(kind="rollback").exists()
    finding = Finding.objects.get()
    assert "there is no way back" in finding.sentence
    client.force_login(factories.person("priya"))
    assert deployment.change_request.label in client.get("/").content.decode()
    run(payments.request())
    finding.refresh_from_db()
    assert finding.state == "settled"


def test_two_workers_at_once_ask_once(shared_ground, api, health):
    payments = watched(shared_ground, api, health)
    run(payments.request())
    deployment = failed(payments, health)
    both = threading.Barrier(2)

    def ask(_):
        both.wait(30)
        submit_auto_rollback(deployment.pk)
        connections.close_all()

    with ThreadPoolExecutor(2) as workers:
        list(workers.map(ask, range(2)))
    assert ChangeRequest.objects.filter(kind="rollback").count() == 1
    assert not Finding.objects.exists()
