"""The webhook executor receives a signed call and reports the result once with its callback token."""

import base64
import hashlib
import hmac
import json

import pytest
from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from catalog.errors import InvalidInput
from deployments.actions.report import report_result
from deployments.errors import InvalidCallbackToken, NotAwaitingResult
from deployments.models import Deployment
from deployments.tasks import sweep
from tests.deployments.scenario import get_step_states, run
from tests.deployments.targets.watched import start, watch
from tests.deployments.webhook_receiver import Receiver

SECRET = b"0123456789abcdef0123456789abcdef"


@pytest.fixture
def receiver():
    receiver = Receiver()
    yield receiver
    receiver.stop()


@pytest.fixture
def payments(scenario, receiver, settings, tmp_path):
    settings.WEBHOOK_SECRETS_DIR = str(tmp_path)
    encoded = base64.b64encode(SECRET).decode()
    (tmp_path / "payments").write_text(f"whsec_{encoded}\n")
    scenario.set_executor("webhook", webhook_url=receiver.url, webhook_secret="payments")
    return scenario


def last_payload(receiver) -> dict:
    return json.loads(receiver.received[-1][1])


def token_of(receiver) -> str:
    return last_payload(receiver)["callback"]["token"]


def test_webhook_receives_items_by_digest_and_deployment_waits(payments, receiver):
    version = payments.version()
    change_request = payments.request(version)
    deployment = run(change_request)
    assert (change_request.state, deployment.state) == ("deploying", "waiting")
    assert get_step_states(deployment) == [("call", "done"), ("attest", "running")]
    message = last_payload(receiver)
    assert message["change_request"] == change_request.label
    assert message["items"][0]["digest"] == version.digest
    assert message["callback"]["url"].endswith(f"/api/v1/deployments/{deployment.pk}/report/")


def test_signature_covers_id_timestamp_and_body(payments, receiver):
    run(payments.request())
    headers, body = receiver.received[0]
    signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    expected = base64.b64encode(hmac.new(SECRET, signed, hashlib.sha256).digest()).decode()
    assert headers["webhook-signature"] == f"v1,{expected}"
    assert abs(int(headers["webhook-timestamp"]) - timezone.now().timestamp()) < 60


def test_success_report_completes_deployment(payments, receiver):
    change_request = payments.request()
    deployment = run(change_request)
    report_result(deployment.pk, token_of(receiver), result="succeeded", comment="all nodes done")
    change_request.refresh_from_db()
    deployment.refresh_from_db()
    assert (change_request.state, deployment.state) == ("deployed", "succeeded")
    assert get_step_states(deployment) == [("call", "done"), ("attest", "done")]
    events = attach_descriptions(Event.objects.filter(type="deployments.reported"))
    assert "succeeded. all nodes done" in events[0].sentence


def test_success_report_is_verified_on_watched_target(payments, receiver, api):
    checks = [{"kind": "quiet", "minutes": 0}]
    watch(
        payments, api, "webhook", webhook_url=receiver.url, webhook_secret="payments", checks=checks
    )
    version = payments.version()
    deployment = run(payments.request(version))
    start(api, "api", f"{version.uri}@{version.digest}")
    report_result(deployment.pk, token_of(receiver), result="succeeded")
    with pytest.raises(NotAwaitingResult):
        report_result(deployment.pk, token_of(receiver), result="failed", comment="a second report")
    deployment = run(deployment.change_request)
    assert get_step_states(deployment)[2:] == [("verify", "done"), ("verify", "done")]
    assert (deployment.state, len(receiver.received)) == ("succeeded", 1)


def test_failure_report_fails_deployment_with_reason(payments, receiver):
    change_request = payments.request()
    deployment = run(change_request)
    report_result(deployment.pk, token_of(receiver), result="failed", comment="disk full")
    change_request.refresh_from_db()
    deployment.refresh_from_db()
    assert (change_request.state, deployment.state) == ("failed", "failed")
    assert "disk full" in deployment.reason


def test_report_can_arrive_before_call_returns(shared_scenario, settings, tmp_path):
    from django.db import connection  # noqa: PLC0415 -- closes the receiver thread's own connection

    (tmp_path / "payments").write_text("secret")
    settings.WEBHOOK_SECRETS_DIR = str(tmp_path)
    receiver = Receiver()

    def report_immediately(body):
        message = json.loads(body)
        report_result(message["deployment"], message["callback"]["token"], result="succeeded")
        connection.close()

    receiver.on_request.append(report_immediately)
    shared_scenario.set_executor("webhook", webhook_url=receiver.url, webhook_secret="payments")
    change_request = shared_scenario.request()
    deployment = run(change_request)
    receiver.stop()
    assert (change_request.state, deployment.state) == ("deployed", "succeeded")


@pytest.mark.parametrize("token", ["", "forged", "0" * 64, "é", "\ud800"])
def test_forged_token_changes_nothing(payments, receiver, token):
    change_request = payments.request()
    deployment = run(change_request)
    with pytest.raises(InvalidCallbackToken):
        report_result(deployment.pk, token, result="succeeded")
    change_request.refresh_from_db()
    assert change_request.state == "deploying"


def test_token_of_another_deployment_is_rejected(payments, receiver):
    payments.set_executor(
        "webhook",
        payments.production,
        webhook_url=receiver.url,
        webhook_secret="payments",
    )
    staging_deployment = run(payments.request())
    run(payments.request(environment=payments.production))
    with pytest.raises(InvalidCallbackToken):
        report_result(staging_deployment.pk, token_of(receiver), result="succeeded")


def test_unknown_deployment_raises_invalid_token(db):
    with pytest.raises(InvalidCallbackToken):
        report_result(4711, "forged", result="succeeded")


def test_token_is_single_use(payments, receiver):
    deployment = run(payments.request())
    report_result(deployment.pk, token_of(receiver), result="succeeded")
    with pytest.raises(NotAwaitingResult):
        report_result(deployment.pk, token_of(receiver), result="failed", comment="no, wait")


@pytest.mark.parametrize(
    ("result", "comment"), [("maybe", ""), ("failed", ""), ("failed", "x" * 2001), ("", "x")]
)
def test_invalid_report_is_rejected_and_token_stays_valid(payments, receiver, result, comment):
    deployment = run(payments.request())
    with pytest.raises(InvalidInput):
        report_result(deployment.pk, token_of(receiver), result=result, comment=comment)
    assert report_result(deployment.pk, token_of(receiver), result="succeeded").state == "succeeded"


def test_token_is_not_stored_in_plain_text(payments, receiver):
    run(payments.request())
    stored = Deployment.objects.values().get()
    assert token_of(receiver) not in str(stored)


def test_busy_executor_is_retried_with_same_id_and_token(payments, receiver):
    receiver.answers = [(503, {}, b"later"), (429, {}, b""), (200, {}, b"")]
    change_request = payments.request()
    assert run(change_request).tries == 1
    assert run(change_request).tries == 2
    assert run(change_request).state == "waiting"
    assert len({headers["webhook-id"] for headers, _ in receiver.received}) == 1
    assert len({json.loads(body)["callback"]["token"] for _, body in receiver.received}) == 1


def test_callback_token_survives_rotation_of_the_secret_key(payments, receiver, settings):
    receiver.answers = [(503, {}, b"later"), (200, {}, b"")]
    change_request = payments.request()
    run(change_request)
    token = token_of(receiver)
    settings.SECRET_KEY, settings.SECRET_KEY_FALLBACKS = "n" * 50, [settings.SECRET_KEY]
    deployment = run(change_request)
    assert (deployment.state, token_of(receiver)) == ("waiting", token)
    settings.SECRET_KEY_FALLBACKS = []
    report_result(deployment.pk, token, result="succeeded")


def test_rejection_fails_request_with_executor_message(payments, receiver):
    receiver.answers = [(422, {}, b"unknown environment\x00\x07")]
    change_request = payments.request()
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "HTTP 422: unknown environment" in deployment.reason


def test_redirect_is_not_followed(payments, receiver):
    redirect_target = Receiver()
    receiver.answers = [(307, {"location": redirect_target.url}, b"")]
    change_request = payments.request()
    run(change_request)
    redirect_target.stop()
    assert change_request.state == "failed"
    assert redirect_target.received == []


def test_oversized_response_is_truncated(payments, receiver):
    receiver.answers = [(200, {}, b"x" * 5_000_000)]
    assert run(payments.request()).state == "waiting"


def test_unreachable_executor_is_retried_then_errors(payments, receiver, settings):
    settings.CARRY_OUT_TRIES = 2
    receiver.stop()
    receiver.stop = lambda: None
    change_request = payments.request()
    assert run(change_request).state == "running"
    run(change_request)
    assert change_request.state == "errored"


def test_deployment_errors_when_no_report_arrives_in_time(payments, receiver):
    change_request = payments.request()
    deployment = run(change_request)
    sweep()
    Deployment.objects.filter(pk=deployment.pk).update(give_up_at=timezone.now())
    sweep()
    change_request.refresh_from_db()
    assert change_request.state == "errored"
    with pytest.raises(NotAwaitingResult):
        report_result(deployment.pk, token_of(receiver), result="succeeded")


@pytest.mark.parametrize("content", [None, "", "whsec_!!!", b"\xff\xfe"])
def test_nothing_is_sent_without_readable_secret(payments, receiver, tmp_path, content):
    change_request = payments.request()
    secret = tmp_path / "payments"
    secret.unlink()
    if isinstance(content, bytes):
        secret.write_bytes(content)
    elif content is not None:
        secret.write_text(content)
    run(change_request)
    assert change_request.state == "failed"
    assert receiver.received == []


def test_nothing_is_sent_without_secrets_directory(payments, receiver, settings):
    change_request = payments.request()
    settings.WEBHOOK_SECRETS_DIR = ""
    run(change_request)
    assert change_request.state == "failed"
    assert receiver.received == []


def test_private_address_is_rejected_at_call_time(payments, receiver, settings):
    change_request = payments.request()
    settings.OUTGOING_ALLOWED_HOSTS = []
    deployment = run(change_request)
    assert change_request.state == "failed"
    assert "OUTGOING_ALLOWED_HOSTS" in deployment.reason
    assert receiver.received == []


def test_failure_reported_during_the_call_fails_the_result_step(payments, receiver):
    deployment = run(payments.request())
    deployment.steps.filter(verb="call").update(state="running")
    deployment.steps.filter(verb="attest").update(state="pending")
    report_result(deployment.pk, token_of(receiver), result="failed", comment="disk full")
    assert get_step_states(deployment) == [("call", "done"), ("attest", "failed")]
