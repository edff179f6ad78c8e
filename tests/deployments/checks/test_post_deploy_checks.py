"""Post-deploy checks must pass after a deployment, or it is rolled back."""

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
def server(settings):
    """A loopback HTTP server that checks are allowed to call."""
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    receiver = Receiver()
    yield receiver
    receiver.stop()


def set_checks(payments, api, *checks):
    payments.on_cluster(api.url, checks=list(checks))


def http_check(receiver, **options):
    return {"kind": "http", "address": receiver.url, "minutes": 0, **options}


def test_deployment_succeeds_when_checks_pass(payments, api, server):
    server.answers = [(200, {}, b"all is well")]
    set_checks(payments, api, http_check(server, contains="well"), {"kind": "quiet", "minutes": 0})
    deployment = run(payments.request())
    assert deployment.state == "succeeded", deployment.reason
    assert [step.state for step in deployment.steps.all()] == ["done"] * 6


@pytest.mark.usefixtures("short_grace_period")
def test_failed_check_rolls_back_deployment(deployed, api, server, before):
    server.answers = [(503, {}, b"")]
    set_checks(deployed, api, http_check(server, name="Payments answer"))
    deployment = run(deployed.request())
    assert deployment.state == "failed"
    assert "Payments answer: The check failed. The URL returned HTTP 503." in deployment.reason
    assert api.digests() == {before.digest}


def probe_prometheus(receiver, result, **bounds):
    """Probe a Prometheus query once, with the server returning this result."""
    document = {"status": "success", "data": {"resultType": "vector", "result": result}}
    receiver.answers = [(200, {}, json.dumps(document).encode())]
    base = receiver.url.removesuffix("/deploy")
    config = {
        "kind": "prometheus",
        "address": base,
        "query": "up",
        **(bounds or {"at_most": "0.01"}),
    }
    return get_check_kinds()["prometheus"].probe(config, None, SINCE)


@pytest.mark.parametrize(
    ("values", "bounds", "outcome"),
    [
        (["0.001"], {}, "holds"),
        (["0.001", "0.5"], {}, "broken"),
        (["0.5"], {"at_least": "0.9"}, "broken"),
        (["0.01"], {}, "holds"),
        (["0.99"], {"at_least": "0.99"}, "holds"),
        (["0.001"] * 3000, {}, "holds"),
        (["0.001"] * 3000 + ["0.5"], {}, "broken"),
        (["many"], {}, "inconclusive"),
        (["NaN"], {}, "inconclusive"),
        ([], {}, "inconclusive"),
    ],
)
def test_prometheus_check_passes_only_with_values_in_bounds(server, values, bounds, outcome):
    series = [{"metric": {}, "value": [1, value]} for value in values]
    assert probe_prometheus(server, series, **bounds).outcome == outcome


def test_http_check_finds_text_at_end_of_long_page(server):
    server.answers = [(200, {}, b" " * 200_000 + b"all is well")]
    config = http_check(server, contains="well")
    assert get_check_kinds()["http"].probe(config, None, SINCE).outcome == "holds"


def test_prometheus_error_is_inconclusive(server):
    server.answers = [(500, {}, b"oops")]
    config = {"address": server.url, "query": "up", "at_most": "1"}
    assert get_check_kinds()["prometheus"].probe(config, None, SINCE).outcome == "inconclusive"


@pytest.mark.parametrize(
    ("check", "message"),
    [
        ({"kind": "moon"}, "kind must be one of"),
        ({"kind": "http"}, "address is required"),
        ({"kind": "prometheus", "address": "https://p", "query": "up"}, "at_most or at_least"),
        ({"kind": "quiet", "minutes": 999}, "minutes must be an integer"),
        ({"kind": "quiet", "strange": "x"}, "unknown fields for No new findings: strange"),
        ({"kind": "quiet", "minutes": 30}, "Set a longer timeout"),
    ],
)
def test_invalid_check_is_rejected(scenario, api, check, message):
    with pytest.raises(InvalidInput) as error:
        scenario.on_cluster(api.url, checks=[check])
    assert message in error.value.message


MANUAL_CHECK = {"kind": "word", "name": "Look at the prices", "minutes": 5}


@pytest.fixture
def awaiting_verification(deployed, api, client, before):
    """A rolled-out deployment that awaits olga's manual verification, and the previous version."""
    set_checks(deployed, api, MANUAL_CHECK)
    client.force_login(factories.member("olga", deployed.project, "operator"))
    deployment = run(deployed.request())
    assert (deployment.state, deployment.lease_holder) == ("running", "")
    return deployment, before


def submit_result(client, deployment, result):
    page = f"/change-requests/CR-{deployment.change_request_id}/"
    step = deployment.steps.get(state="running")
    form = {"result": result, "comment": "The third row.", "step": step.pk}
    return client.post(f"{page}attest/", form, follow=True)


def page_text(response):
    return " ".join(response.content.decode().split())


@pytest.mark.parametrize("result", ["succeeded", "failed"])
def test_manual_verification_decides_deployment_result(api, client, awaiting_verification, result):
    deployment, before = awaiting_verification
    assert "Check: Look at the prices" in page_text(client.get("/"))
    page = page_text(client.get(f"/change-requests/CR-{deployment.change_request_id}/"))
    assert "The release is deployed. Verify it and submit the result" in page
    assert '<h2 id="attest-title">Check: Look at the prices</h2>' in page
    assert "Result submitted." in page_text(submit_result(client, deployment, result))
    assert "already complete or has timed out" in page_text(
        submit_result(client, deployment, result)
    )
    deployment = run(deployment.change_request)
    assert deployment.state == result, deployment.reason
    assert (api.digests() == {before.digest}) == (result == "failed")
    assert "Needs your verification" not in page_text(client.get("/"))


def test_author_cannot_pass_the_verification_in_a_protected_environment(
    client, awaiting_verification
):
    deployment, _ = awaiting_verification
    request = deployment.change_request
    request.contributors.create(person=factories.person("olga"))
    type(request.environment).objects.update(protected=True)
    assert "you cannot verify your own change" in page_text(
        submit_result(client, deployment, "succeeded")
    )
    assert "Result submitted." in page_text(submit_result(client, deployment, "failed"))


def test_deployers_are_notified_once_of_pending_verification(awaiting_verification):
    deployment, _ = awaiting_verification
    type(deployment).objects.filter(pk=deployment.pk).update(try_again_at=None)
    run(deployment.change_request)
    [event] = Event.objects.filter(type="deployments.word_asked")
    [context] = load_event_contexts([event])
    notification_type = get_notification_types()["word_asked"]
    assert factories.person("olga").pk in notification_type.get_recipient_ids(context)
    assert notification_type.is_still_relevant(context, None)
    message = notification_type.compose(context, "1")
    assert "needs manual verification in staging" in message.title
    assert "Look at the prices. The deployment fails unless it is verified by" in message.text


def test_manual_verification_timeout_rolls_back(api, awaiting_verification):
    deployment, before = awaiting_verification
    long_ago = timezone.now() - timedelta(minutes=6)
    deployment.steps.filter(state="running").update(started_at=long_ago)
    type(deployment).objects.filter(pk=deployment.pk).update(try_again_at=None)
    deployment = run(deployment.change_request)
    assert (deployment.state, api.digests()) == ("failed", {before.digest})
    assert "No result was reported before the deadline." in deployment.reason


def test_long_check_releases_worker_and_resumes(payments, api):
    set_checks(payments, api, {"kind": "quiet", "minutes": 4})
    deployment = run(payments.request())
    assert (deployment.state, deployment.lease_holder) == ("running", "")
    step = deployment.steps.get(state="running")
    since = timezone.now() - timedelta(minutes=5)
    step.record["held"]["since"] = since.isoformat()
    step.save()
    type(deployment).objects.filter(pk=deployment.pk).update(try_again_at=None)
    assert run(deployment.change_request).state == "succeeded"


def test_connection_test_runs_checks_without_failing_on_them(payments, api, server):
    server.answers = [(503, {}, b"")]
    set_checks(payments, api, http_check(server, name="Payments answer"), MANUAL_CHECK)
    run_pending_test(payments.staging.target.pk)
    test = payments.staging.target.last_test
    assert test.result == "ready"
    assert [(check["name"], check["outcome"]) for check in test.checks] == [
        ("Payments answer", "broken"),
        ("Look at the prices", "inconclusive"),
    ]
