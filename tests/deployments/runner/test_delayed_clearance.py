"""A deployment that was delayed before it changed anything needs clearance again."""

import pytest

from deployments.live_state.rollback import roll_back
from releases.actions.create_period import create_calendar_period
from tests import factories
from tests.deployments.scenario import run
from tests.deployments.webhook_receiver import Receiver

pytestmark = pytest.mark.core


def start_freeze(scenario):
    details = {"name": "Incident", "reason": "Stop.", "projects": [scenario.project]}
    create_calendar_period("freeze", **details, under_way="finish", by=factories.person("priya"))


@pytest.fixture
def receiver(scenario, settings, tmp_path):
    receiver = Receiver()
    settings.WEBHOOK_SECRETS_DIR = str(tmp_path)
    (tmp_path / "payments").write_text("0123456789abcdef0123456789abcdef")
    scenario.set_executor("webhook", webhook_url=receiver.url, webhook_secret="payments")
    yield receiver
    receiver.stop()


def test_cluster_that_recovers_during_a_freeze_is_not_changed(payments, api):
    change_request = payments.request()
    api.fault("error", status=503, requests=1)
    assert run(change_request).tries == 1
    start_freeze(payments)
    deployment = run(change_request)
    assert deployment.state == "failed"
    assert "Incident" in deployment.reason
    assert deployment.reason.endswith("Nothing was changed.")
    assert not api.workload().exists


def test_delayed_rollback_is_still_cleared(payments, api):
    for _ in range(2):
        run(payments.request())
    rollback = roll_back(payments.staging, reason="Errors.", by=factories.person("priya"))
    rollback = payments.complete_dry_run(rollback.number)
    api.fault("error", status=503, requests=1)
    assert run(rollback).tries == 1
    deployment = run(rollback)
    assert deployment.state == "succeeded", deployment.reason


def test_webhook_that_was_never_reached_fails_during_a_freeze(scenario, receiver):
    change_request = scenario.request()
    receiver.stop()
    assert run(change_request).tries == 1
    start_freeze(scenario)
    deployment = run(change_request)
    assert deployment.state == "failed"
    assert "Incident" in deployment.reason


def test_webhook_that_may_have_been_reached_is_not_called_again_during_a_freeze(scenario, receiver):
    change_request = scenario.request()
    receiver.answers = [(503, {}, b""), (202, {}, b"")]
    assert run(change_request).tries == 1
    start_freeze(scenario)
    deployment = run(change_request)
    assert (deployment.state, len(receiver.received)) == ("errored", 1)
    assert "An earlier call may have reached the executor" in deployment.reason
