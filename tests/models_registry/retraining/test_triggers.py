"""Each request starts exactly one training run, even if a worker or a call fails."""

import base64
import hashlib
import hmac
import time
from datetime import timedelta

import pytest
from django.utils import timezone

from models_registry.actions import retraining_progress
from models_registry.errors import CooldownActive
from models_registry.models import RetrainingRequest
from models_registry.workers import retraining_runs
from tests.audit.sealed_log import SealedLog
from tests.models_registry.retraining_scenario import (
    KINDS,
    get_event_descriptions,
    make_requests_due,
    reload_request,
)

ALL_KINDS = list(KINDS)
KINDS_WITH_RUN_LOOKUP = [
    "airflow",
    "airflow-2",
    "azure",
    "github",
    "gitlab",
    "gitlab_inputs",
    "jenkins",
]
RETRY_SAFE_KINDS = [*KINDS_WITH_RUN_LOOKUP, "webhook"]


class Killed(BaseException):
    """Simulates kill -9: the worker stops without updating the row."""


@pytest.fixture
def kill_next_worker(monkeypatch):
    """Kill the next worker after the tool responds but before the worker commits."""

    def die(*args, **kwargs):
        monkeypatch.undo_death()
        raise Killed

    real = retraining_progress.record_run_started
    monkeypatch.undo_death = lambda: monkeypatch.setattr(
        retraining_progress, "record_run_started", real
    )
    monkeypatch.setattr(retraining_progress, "record_run_started", die)


@pytest.mark.parametrize("kind", ALL_KINDS)
def test_request_starts_run_with_its_id(kind, make_retraining):
    retraining = make_retraining(kind)
    request = retraining.start_run()
    assert retraining.tool.started == [request.own_id]
    assert request.state == "triggered"
    assert request.run_id
    assert "started in" in get_event_descriptions(request)[-1]


@pytest.mark.parametrize("kind", RETRY_SAFE_KINDS)
def test_worker_crash_after_call_does_not_duplicate_run(kind, make_retraining, kill_next_worker):
    retraining = make_retraining(kind)
    request = retraining.request()
    with pytest.raises(Killed):
        retraining.process(request)
    assert len(retraining.tool.started) == 1
    assert not retraining_runs.process_retraining_request(
        request.pk
    )  # The dead worker still holds the lease.
    request = retraining.process(request)
    assert request.state == "triggered"
    assert request.run_id
    assert len(retraining.tool.started) == 1


def test_crash_with_trigger_token_needs_manual_verification(make_retraining, kill_next_worker):
    retraining = make_retraining("gitlab_trigger")
    request = retraining.request()
    with pytest.raises(Killed):
        retraining.process(request)
    request = retraining.process(request)
    assert request.state == "unclear"
    assert "cannot list pipelines" in request.sentence
    retraining.process(request)
    assert len(retraining.tool.started) == 1


@pytest.mark.parametrize("kind", ["airflow", "gitlab", "jenkins"])
def test_lost_response_looks_up_run_before_retrying(kind, make_retraining):
    retraining = make_retraining(kind)
    retraining.tool.faults = ["500-after" if kind == "airflow" else "lost"]
    request = retraining.start_run()
    assert (request.state, request.tries) == ("requested", 1)
    request = retraining.process(request)
    assert request.state == "triggered"
    assert len(retraining.tool.started) == 1


@pytest.mark.parametrize("kind", ["github", "jenkins", "webhook"])
def test_failed_call_is_retried(kind, make_retraining):
    retraining = make_retraining(kind)
    retraining.tool.faults = ["500"]
    request = retraining.start_run()
    assert "returned HTTP 500: boom" in request.sentence
    request = retraining.process(request)
    assert (request.state, len(retraining.tool.started)) == ("triggered", 1)


@pytest.mark.parametrize("kind", ["github", "gitlab"])
def test_html_response_is_reported(kind, make_retraining):
    retraining = make_retraining(kind)
    retraining.tool.faults = ["html"]
    request = retraining.start_run()
    assert "with a web page instead of JSON" in request.sentence
    assert request.state == "requested"


@pytest.mark.parametrize("kind", ["jenkins", "webhook"])
def test_redirect_is_not_followed_and_fails_request(kind, make_retraining):
    retraining = make_retraining(kind)
    retraining.tool.faults = ["redirect"]
    request = retraining.start_run()
    assert request.state == "failed"
    assert "redirects are not followed" in request.sentence


@pytest.mark.django_db(transaction=True)  # The database checks for audit events at commit.
def test_retries_and_polls_are_committed(make_retraining):
    retraining = make_retraining("gitlab")
    retraining.tool.faults = ["500", "500"]
    request = retraining.request()
    assert [retraining.process(request).tries for _ in range(2)] == [1, 2]
    assert retraining.process(request).state == "triggered"
    retraining.tool.state("running")
    for _ in range(2):
        request = retraining.process(request)
        assert (request.state, request.lease_holder) == ("running", "")


@pytest.mark.parametrize("kind", ALL_KINDS)
def test_rejection_fails_request_with_tool_message(kind, make_retraining, tokens):
    retraining = make_retraining(kind)
    messages = {
        "azure": "rejected the token",
        "github": "Unexpected inputs provided",
        "gitlab": "Reference not found",
        "gitlab_inputs": "Unknown input arguments: data",
        "gitlab_trigger": "404 Not Found",
        "jenkins": "returned HTTP 401",
        "airflow": "'other' not found",
        "airflow-2": "Unauthorized",
    }
    match kind:
        case "github":
            retraining.tool.inputs = {"gatehouse_retraining_request"}
        case "gitlab":
            retraining.change(ref="gone")
        case "gitlab_inputs":
            retraining.tool.inputs = {"gatehouse_retraining_request"}
        case "airflow":
            retraining.change(address=retraining.tool.address.replace("train_credit", "other"))
        case "webhook":
            retraining.tool.answer = lambda *args: (403, {"error": "not you"})
        case _:
            (tokens / "credit.train").write_text("robot:wrong")
    request = retraining.start_run()
    assert request.state == "failed"
    assert messages.get(kind, "not you") in request.sentence
    assert "failed:" in get_event_descriptions(request)[-1]


@pytest.mark.parametrize("kind", ["github", "gitlab_trigger", "webhook"])
def test_unavailable_tool_is_retried_with_backoff(kind, make_retraining):
    retraining = make_retraining(kind)
    address = retraining.trigger.address
    port = address.split(":")[2].partition("/")[0]
    retraining.change(address=address.replace(port, "9"))
    request = retraining.start_run()
    assert "did not respond" in request.sentence
    assert (request.state, request.called_at) == ("requested", None)
    first = request.try_at - timezone.now()
    second = retraining.process(request).try_at - timezone.now()
    assert second > first * 1.5
    retraining.change(address=address)
    retraining.tool.faults = ["429"]
    assert retraining.process(request).called_at is None
    assert retraining.process(request).state == "triggered"
    assert len(retraining.tool.started) == 1
    assert sum("A call to" in description for description in get_event_descriptions(request)) == 1


@pytest.mark.parametrize(
    ("status", "make_headers"),
    [
        (403, lambda: {"x-ratelimit-remaining": "0", "x-ratelimit-reset": f"{int(time.time()) + 1800}"}),
        (429, lambda: {"retry-after": "1800", "x-ratelimit-remaining": "7"}),
        (403, lambda: {"retry-after": "1800"}),
    ],
    ids=["hourly", "retry after", "secondary"],
)  # fmt: skip
def test_github_rate_limit_reset_is_respected(make_retraining, status, make_headers):
    retraining = make_retraining("github")
    limit = (status, {"message": "API rate limit exceeded for user ID 7."}, make_headers())
    retraining.tool.faults = [limit]
    request = retraining.start_run()
    assert (request.state, request.called_at) == ("requested", None)
    assert "API rate limit exceeded" in request.sentence
    assert timedelta(minutes=29) < request.try_at - timezone.now() <= timedelta(minutes=30)
    assert retraining.process(request).state == "triggered"
    retraining.tool.answer = lambda *args: limit
    request = retraining.process(request)
    assert request.state == "triggered"
    assert request.try_at - timezone.now() > timedelta(minutes=29)


def test_rate_limit_without_reset_time_waits_one_minute(make_retraining):
    retraining = make_retraining("github")
    retraining.tool.faults = [(403, {"message": "You have exceeded a secondary rate limit."})]
    request = retraining.start_run()
    assert request.state == "requested"
    assert request.try_at - timezone.now() > timedelta(seconds=55)


def test_rate_limit_does_not_require_manual_verification(make_retraining, kill_next_worker):
    retraining = make_retraining("github")
    request = retraining.request()
    with pytest.raises(Killed):
        retraining.process(request)
    original_handler = retraining.tool.answer
    retraining.tool.answer = lambda *args: (403, {"message": "API rate limit exceeded."})
    assert retraining.process(request).state == "requested"
    retraining.tool.answer = original_handler
    assert retraining.process(request).state == "triggered"
    assert len(retraining.tool.started) == 1


@pytest.mark.parametrize("kind", ["gitlab", "webhook"])
def test_retry_after_header_is_respected(kind, make_retraining):
    retraining = make_retraining(kind)
    retraining.tool.faults = [(429, {"message": "slow down"}, {"retry-after": "900"})]
    request = retraining.start_run()
    assert request.try_at - timezone.now() > timedelta(minutes=14)


def test_jenkins_job_without_parameters_fails_with_instructions(make_retraining):
    retraining = make_retraining("jenkins")
    retraining.tool.declared = set()
    request = retraining.start_run()
    assert request.state == "failed"
    assert "Run it once in Jenkins" in request.sentence
    assert retraining.tool.started == []


def test_timed_out_call_is_looked_up_later(make_retraining, monkeypatch):
    monkeypatch.setattr("common.http.guard.READ_TIMEOUT_SECONDS", 0.2)
    retraining = make_retraining("jenkins")
    retraining.tool.faults = ["hang"]
    request = retraining.start_run()
    assert "did not respond" in request.sentence
    assert retraining.process(request).state == "triggered"
    assert len(retraining.tool.started) == 1


def test_lookup_waits_for_new_run_to_appear(make_retraining, settings, kill_next_worker):
    settings.RETRAINING_SETTLE_SECONDS = 60
    retraining = make_retraining("github")
    request = retraining.request()
    with pytest.raises(Killed):
        retraining.process(request)
    hidden, retraining.tool.runs = retraining.tool.runs, []
    request = retraining.process(request)
    assert request.state == "requested"
    assert request.try_at > timezone.now() + timedelta(seconds=30)
    retraining.tool.runs = hidden
    assert retraining.process(request).state == "triggered"
    assert len(retraining.tool.started) == 1


@pytest.mark.parametrize("kind", ["jenkins", "webhook"])
def test_missing_secret_does_not_clear_recorded_call(
    kind, make_retraining, tokens, kill_next_worker
):
    retraining = make_retraining(kind)
    request = retraining.request()
    with pytest.raises(Killed):
        retraining.process(request)
    secret = tokens / "credit.train"
    content = secret.read_text()
    secret.unlink()
    request = retraining.process(request)
    assert "RETRAINING_SECRETS_DIR" in request.sentence
    assert request.called_at is not None
    secret.write_text(content)
    assert retraining.process(request).state == "triggered"
    assert len(retraining.tool.started) == 1


def test_rejected_retry_still_starts_cooldown(make_retraining):
    retraining = make_retraining("webhook")
    retraining.tool.faults = ["lost"]
    request = retraining.start_run()
    assert (request.state, len(retraining.tool.started)) == ("requested", 1)
    retraining.tool.answer = lambda *args: (409, {"error": "known already"})
    request = retraining.process(request)
    assert (request.state, request.called_at is not None) == ("failed", True)
    with pytest.raises(CooldownActive):
        retraining.request()


def test_worker_that_lost_its_lease_changes_nothing(retraining, monkeypatch):
    request = retraining.request()
    real = retraining_progress.record_call_attempt

    def taken_over(row, *, holder):
        real(row, holder=holder)
        RetrainingRequest.objects.update(lease_holder="another", try_at=timezone.now())

    monkeypatch.setattr(retraining_progress, "record_call_attempt", taken_over)
    assert not retraining_runs.process_retraining_request(request.pk)
    assert reload_request(request).state == "requested"
    monkeypatch.setattr(retraining_progress, "record_call_attempt", real)
    assert retraining.process(request).state == "triggered"
    assert len(retraining.tool.started) == 1


def test_worker_with_expired_lease_does_not_call_tool(retraining, settings):
    settings.RETRAINING_LEASE_SECONDS = -1
    request = retraining.request()
    assert not retraining_runs.process_retraining_request(request.pk)
    assert retraining.tool.started == []


# Tool-specific requests


def test_airflow_receives_request_id_as_run_id_and_in_conf(retraining):
    request = retraining.start_run()
    run = retraining.tool.runs[request.own_id]
    assert run["conf"] == {
        "data": "2026-10",
        "gatehouse_retraining_request": request.own_id,
        "gatehouse_model": "credit-risk",
    }
    assert request.run_url.endswith(f"/dags/train_credit/runs/{request.own_id}")


def test_older_github_run_is_found_by_name(make_retraining):
    retraining = make_retraining("github")
    retraining.tool.knows_details = False
    request = retraining.start_run()
    assert (request.state, request.run_id) == ("triggered", "")
    retraining.tool.state("in_progress")
    request = retraining.process(request)
    assert (request.state, request.run_id) == ("running", "42")


def test_github_run_without_run_name_needs_manual_verification(make_retraining, kill_next_worker):
    retraining = make_retraining("github")
    retraining.tool.run_name = False
    request = retraining.request()
    with pytest.raises(Killed):
        retraining.process(request)
    request = retraining.process(request)
    assert request.state == "unclear"
    assert "run-name" in request.sentence
    assert len(retraining.tool.started) == 1


def test_runs_of_other_requests_are_ignored(make_retraining):
    retraining = make_retraining("github")
    retraining.tool.run("gatehouse-00000000-0000-4000-8000-000000000000")
    retraining.tool.faults = ["500"]
    request = retraining.start_run()
    assert retraining.process(request).state == "triggered"


def test_unreadable_gitlab_variables_need_manual_verification(make_retraining, kill_next_worker):
    retraining = make_retraining("gitlab")
    retraining.tool.shows_variables = False
    request = retraining.request()
    with pytest.raises(Killed):
        retraining.process(request)
    request = retraining.process(request)
    assert request.state == "unclear"
    assert "403 Forbidden" in request.sentence


def test_gitlab_inputs_trigger_sets_no_variables(make_retraining):
    retraining = make_retraining("gitlab_inputs")
    request = retraining.start_run()
    (pipeline,) = retraining.tool.pipelines
    assert pipeline["variables"] == {}
    assert pipeline["name"] == f"Retrain {request.own_id}"


def test_gitlab_pipeline_without_request_id_needs_manual_verification(
    make_retraining, kill_next_worker
):
    retraining = make_retraining("gitlab_inputs")
    retraining.tool.names_runs = False
    request = retraining.request()
    with pytest.raises(Killed):
        retraining.process(request)
    request = retraining.process(request)
    assert request.state == "unclear"
    assert (
        "Add inputs.gatehouse_retraining_request to the pipeline's workflow name"
        in request.sentence
    )
    assert len(retraining.tool.started) == 1


def test_jenkins_job_without_request_parameter_needs_manual_verification(
    make_retraining, kill_next_worker
):
    retraining = make_retraining("jenkins")
    retraining.tool.declared = {"DATA"}
    request = retraining.request()
    with pytest.raises(Killed):
        retraining.process(request)
    request = retraining.process(request)
    assert request.state == "unclear"
    assert "Declare the parameter GATEHOUSE_RETRAINING_REQUEST" in request.sentence


def test_jenkins_password_authentication_fetches_crumb(make_retraining, tokens):
    retraining = make_retraining("jenkins")
    (tokens / "credit.train").write_text(retraining.tool.password)
    assert retraining.start_run().state == "triggered"
    assert ("GET", "/ci/crumbIssuer/api/json") in retraining.tool.calls


def test_jenkins_queue_item_becomes_build(make_retraining):
    retraining = make_retraining("jenkins")
    request = retraining.start_run()
    assert request.run_id == "queue/42"
    request = retraining.process(request)
    assert (request.state, request.run_id) == ("triggered", "queue/42")
    assert "quiet period" in request.sentence
    retraining.tool.start()
    retraining.tool.forget()
    request = retraining.process(retraining.process(request))
    assert (request.state, request.run_id) == ("running", "build/1")
    assert request.run_url == f"{retraining.tool.address}/1/"
    retraining.tool.end("FAILURE")
    request = retraining.process(request)
    assert (request.state, request.sentence) == ("failed", "The build ended in Jenkins: FAILURE.")


def test_webhook_keeps_same_id_on_retry(make_retraining):
    retraining = make_retraining("webhook")
    retraining.tool.faults = ["500"]
    request = retraining.process(retraining.start_run())
    assert retraining.tool.started == [request.own_id]
    headers, message = retraining.tool.received[0]
    assert headers["webhook-id"] == headers["idempotency-key"] == request.own_id
    assert message["mlflow_tag"] == {
        "key": "gatehouse.retraining_request",
        "value": request.own_id,
    }
    assert message["parameters"] == {"data": "2026-10"}
    assert message["log_checkpoint"] is None  # This log has no signed checkpoint yet.


@pytest.mark.django_db(transaction=True)
def test_webhook_includes_latest_log_checkpoint(make_retraining, tmp_path, settings):
    note = SealedLog(tmp_path / "log", settings).grow(3)
    retraining = make_retraining("webhook")
    retraining.start_run()
    assert retraining.tool.received[0][1]["log_checkpoint"].encode() == bytes(note)


def test_webhook_signature_covers_id_timestamp_and_body(make_retraining):
    retraining = make_retraining("webhook")
    received = []
    answer = retraining.tool.answer
    retraining.tool.answer = lambda m, p, a, headers, body: (
        received.append((headers, body)),
        answer(m, p, a, headers, body),
    )[1]
    retraining.start_run()
    headers, body = received[0]
    signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    key = b"0123456789abcdef0123456789abcdef"
    expected = base64.b64encode(hmac.new(key, signed, hashlib.sha256).digest()).decode()
    assert headers["webhook-signature"] == f"v1,{expected}"


# Run status

RUN_STATES = {
    "airflow": ("running", "success", "failed"),
    "github": (("in_progress",), ("completed", "success"), ("completed", "failure")),
    "gitlab": ("running", "success", "failed"),
    "gitlab_inputs": ("running", "success", "failed"),
}


def set_state(tool, state):
    tool.state(*state) if isinstance(state, tuple) else tool.state(state)


@pytest.mark.parametrize("kind", RUN_STATES)
def test_request_state_follows_run_status(kind, make_retraining):
    retraining = make_retraining(kind)
    running, succeeded, _ = RUN_STATES[kind]
    request = retraining.start_run()
    assert retraining.process(request).state == "triggered"
    set_state(retraining.tool, running)
    request = retraining.process(request)
    assert request.state == "running"
    assert "is running in" in get_event_descriptions(request)[-1]
    set_state(retraining.tool, succeeded)
    request = retraining.process(request)
    assert request.state == "running"
    assert "Waiting for the new version to appear in the registry." in request.sentence


@pytest.mark.parametrize("kind", RUN_STATES)
def test_failed_run_fails_request(kind, make_retraining):
    retraining = make_retraining(kind)
    request = retraining.start_run()
    set_state(retraining.tool, RUN_STATES[kind][2])
    request = retraining.process(request)
    assert request.state == "failed"
    assert "fail" in request.sentence


@pytest.mark.parametrize("kind", ["airflow", "github", "gitlab"])
def test_deleted_run_is_reported(kind, make_retraining):
    retraining = make_retraining(kind)
    request = retraining.start_run()
    getattr(retraining.tool, "runs" if hasattr(retraining.tool, "runs") else "pipelines").clear()
    assert "was deleted" in retraining.process(request).sentence


def test_rejected_poll_does_not_fail_running_request(make_retraining, tokens):
    retraining = make_retraining("github")
    request = retraining.start_run()
    (tokens / "credit.train").write_text("expired")
    request = retraining.process(request)
    assert (request.state, request.called_at is not None) == ("triggered", True)
    assert "Bad credentials" in request.sentence
    (tokens / "credit.train").unlink()
    assert "RETRAINING_SECRETS_DIR" in retraining.process(request).sentence


@pytest.mark.parametrize("kind", ["webhook", "gitlab_trigger"])
def test_tools_without_status_api_are_not_polled(kind, make_retraining):
    request = make_retraining(kind).start_run()
    assert request.try_at == request.expires_at


# Allowed hosts and invalid responses


@pytest.mark.parametrize("kind", ["airflow", "webhook"])
def test_private_address_is_never_called(kind, make_retraining, settings):
    retraining = make_retraining(kind)
    address = retraining.trigger.address.replace("http://127.0.0.1", "https://localhost")
    retraining.change(address=address)
    settings.OUTGOING_ALLOWED_HOSTS = []
    request = retraining.start_run()
    assert request.state == "failed"
    assert "not a public address" in request.sentence
    assert retraining.tool.calls == []


def test_unexpected_json_is_reported(make_retraining):
    retraining = make_retraining("gitlab")
    request = retraining.start_run()
    RetrainingRequest.objects.update(triggered_at=None, state="requested")
    for invalid_body in ([{"id": "x"}], [7], {"a": 1}):
        retraining.tool.answer = lambda *args, body=invalid_body: (200, body)
        make_requests_due()
        retraining_runs.process_retraining_request(request.pk)
        assert "JSON in an unexpected format" in reload_request(request).sentence
