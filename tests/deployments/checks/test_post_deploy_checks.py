"""What a target asks for has to hold after a change, or what ran before is put back."""

import json
from datetime import UTC, datetime, timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from catalog.errors import InvalidInput
from deployments.checks.registry import get_check_kinds
from deployments.targets.connection_test import run_pending_test
from integrations.notifications.event_contexts import load_event_contexts
from integrations.notifications.registry import get_notification_types
from tests import factories
from tests.deployments.scenario import run
from tests.deployments.webhook_receiver import Receiver

SINCE = datetime(2026, 1, 1, tzinfo=UTC)


@pytest.fixture
def there(settings):
    """Somebody on this machine who answers."""
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    receiver = Receiver()
    yield receiver
    receiver.stop()


def asks(payments, api, *checks):
    payments.on_cluster(api.url, checks=list(checks))


def probe(receiver, **more):
    return {"kind": "http", "address": receiver.url, "minutes": 0, **more}


def test_a_change_arrives_when_its_checks_hold(payments, api, there):
    there.answers = [(200, {}, b"all is well")]
    asks(payments, api, probe(there, contains="well"), {"kind": "quiet", "minutes": 0})
    deployment = run(payments.request())
    assert deployment.state == "succeeded", deployment.reason
    assert [step.state for step in deployment.steps.all()] == ["done"] * 6


def test_what_ran_before_is_put_back_when_a_check_is_broken(payments, api, there):
    before = payments.version()
    assert run(payments.request(before)).state == "succeeded"
    there.answers = [(503, {}, b"")]
    asks(payments, api, probe(there, name="Payments answer"))
    deployment = run(payments.request())
    assert deployment.state == "failed"
    assert "Payments answer: It does not hold. It answers 503." in deployment.reason
    assert api.digests() == {before.digest}


def asked(receiver, result, **bounds):
    """One look at a query to which Prometheus answers this."""
    document = {"status": "success", "data": {"resultType": "vector", "result": result}}
    receiver.answers = [(200, {}, json.dumps(document).encode())]
    base = receiver.url.removesuffix("/deploy")
    wanted = {
        "kind": "prometheus",
        "address": base,
        "query": "up",
        **(bounds or {"at_most": "0.01"}),
    }
    return get_check_kinds()["prometheus"].probe(wanted, None, SINCE)


@pytest.mark.parametrize(
    ("values", "bounds", "outcome"),
    [
        (["0.001"], {}, "holds"),
        (["0.001", "0.5"], {}, "broken"),
        (["0.5"], {"at_least": "0.9"}, "broken"),
        (["NaN"], {}, "inconclusive"),
        ([], {}, "inconclusive"),
    ],
)
def test_a_query_without_a_number_is_no_success(there, values, bounds, outcome):
    series = [{"metric": {}, "value": [1, value]} for value in values]
    assert asked(there, series, **bounds).outcome == outcome


def test_a_prometheus_that_is_away_is_no_success(there):
    there.answers = [(500, {}, b"oops")]
    wanted = {"address": there.url, "query": "up", "at_most": "1"}
    assert get_check_kinds()["prometheus"].probe(wanted, None, SINCE).outcome == "inconclusive"


@pytest.mark.parametrize(
    ("check", "said"),
    [
        ({"kind": "moon"}, "its kind is one of"),
        ({"kind": "http"}, "it lacks address"),
        ({"kind": "prometheus", "address": "https://p", "query": "up"}, "at_most or at_least"),
        ({"kind": "quiet", "minutes": 999}, "whole number"),
        ({"kind": "quiet", "strange": "x"}, "has no strange"),
        ({"kind": "quiet", "minutes": 30}, "allow an attempt more"),
    ],
)
def test_a_check_that_nobody_could_make_is_refused(ground, api, check, said):
    with pytest.raises(InvalidInput) as refusal:
        ground.on_cluster(api.url, checks=[check])
    assert said in refusal.value.message


WORD = {"kind": "word", "name": "Look at the prices", "minutes": 5}


@pytest.fixture
def arrived(payments, api, client):
    """A change that has arrived beside an older one, and waits for the word of olga."""
    before = payments.version()
    run(payments.request(before))
    asks(payments, api, WORD)
    client.force_login(factories.member("olga", payments.project, "operator"))
    deployment = run(payments.request())
    assert (deployment.state, deployment.lease_holder) == ("running", "")
    return deployment, before


def say(client, deployment, result):
    page = f"/change-requests/CR-{deployment.change_request_id}/"
    step = deployment.steps.get(state="running")
    wanted = {"result": result, "comment": "The third row.", "step": step.pk}
    return client.post(f"{page}attest/", wanted, follow=True)


def said(answer):
    return " ".join(answer.content.decode().split())


@pytest.mark.parametrize("result", ["succeeded", "failed"])
def test_a_person_says_whether_it_is_good(payments, api, client, arrived, result):
    deployment, before = arrived
    assert "Check: Look at the prices" in said(client.get("/"))
    page = said(client.get(f"/change-requests/CR-{deployment.change_request_id}/"))
    assert "Look at the prices: is it good?" in page
    assert "Your word is recorded." in said(say(client, deployment, result))
    assert "Look at what is asked now" in said(say(client, deployment, result))
    deployment = run(deployment.change_request)
    assert deployment.state == result, deployment.reason
    assert (api.digests() == {before.digest}) == (result == "failed")
    assert "To look at" not in said(client.get("/"))


def test_author_cannot_pass_the_verification_in_a_protected_environment(client, arrived):
    deployment, _ = arrived
    request = deployment.change_request
    request.contributors.create(person=factories.person("olga"))
    type(request.environment).objects.update(protected=True)
    assert "nobody verifies their own change" in said(say(client, deployment, "succeeded"))
    assert "Your word is recorded." in said(say(client, deployment, "failed"))


def test_those_who_may_deploy_there_are_told_once_that_their_word_is_awaited(payments, arrived):
    deployment, _ = arrived
    type(deployment).objects.filter(pk=deployment.pk).update(try_again_at=None)
    run(deployment.change_request)
    [event] = Event.objects.filter(type="deployments.word_asked")
    [occasion] = load_event_contexts([event])
    told = get_notification_types()["word_asked"]
    assert factories.person("olga").pk in told.get_recipient_ids(occasion)
    assert told.is_still_relevant(occasion, None)
    message = told.compose(occasion, "1")
    assert "has arrived on staging: is it good?" in message.title
    assert "Look at the prices. Without a yes until" in message.text


def test_no_word_in_time_is_no_yes(payments, api, arrived):
    deployment, before = arrived
    long_ago = timezone.now() - timedelta(minutes=6)
    deployment.steps.filter(state="running").update(started_at=long_ago)
    type(deployment).objects.filter(pk=deployment.pk).update(try_again_at=None)
    deployment = run(deployment.change_request)
    assert (deployment.state, api.digests()) == ("failed", {before.digest})
    assert "Nobody said in time that it is good." in deployment.reason


def test_what_has_to_hold_for_long_keeps_no_worker_and_goes_on_where_it_was(payments, api):
    asks(payments, api, {"kind": "quiet", "minutes": 4})
    deployment = run(payments.request())
    assert (deployment.state, deployment.lease_holder) == ("running", "")
    step = deployment.steps.get(state="running")
    since = timezone.now() - timedelta(minutes=5)
    step.record["held"]["since"] = since.isoformat()
    step.save()
    type(deployment).objects.filter(pk=deployment.pk).update(try_again_at=None)
    assert run(deployment.change_request).state == "succeeded"


def test_each_check_is_tried_with_the_target_and_decides_nothing(payments, api, there):
    there.answers = [(503, {}, b"")]
    asks(payments, api, probe(there, name="Payments answer"), WORD)
    run_pending_test(payments.staging.target.pk)
    test = payments.staging.target.last_test
    assert test.result == "ready"
    assert [(each["name"], each["outcome"]) for each in test.checks] == [
        ("Payments answer", "broken"),
        ("Look at the prices", "inconclusive"),
    ]
