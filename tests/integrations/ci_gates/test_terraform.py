"""Terraform run task: status updates, and a decision before the one-hour timeout."""

import hashlib
import hmac
import json
from datetime import timedelta

import pytest
from django.core.management import call_command
from django.utils import timezone

from audit.models import Event
from catalog.errors import InvalidInput
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.actions.disconnect import disconnect_ci_system
from integrations.ci_gates.callback_tokens import decrypt_callback_token
from integrations.ci_gates.models import GateRequest
from integrations.ci_gates.processing import process_gate_connection
from tests.support.api_clients import create_api_client

COMMIT = "7d8fb2a2d601edebdb7a59ad2088a96673637d22"
SECRET = "gatehouse-test"
TOKEN = "4QEuyyxug1f2rw.atlasv1.iDyxqhXGVZ0ykes53YdQyHyYtFOrdAWNBxcVUgWvzb64NFHjcquu8gJMEdUwoSLRu4Q"
CALLBACK = "/api/v2/task-results/5ea8d46c-2ceb-42cd-83f2-82e54697bddd/callback"


@pytest.fixture
def gate(world, secrets, fake_api):
    (secrets / "run-task").write_text(SECRET)
    fake_api.answers[f"PATCH {CALLBACK}"] = (200, None)
    return connect_ci_system(
        world.project,
        system="terraform",
        url=fake_api.url,
        environment="staging",
        secret="run-task",
        by=world.oskar,
    )


def build_payload(fake_api, **changes):
    """The sample payload of developer.hashicorp.com, "Run tasks integration API"."""
    return {
        "payload_version": 1,
        "stage": "pre_apply",
        "access_token": TOKEN,
        "capabilities": {"outcomes": True},
        "is_speculative": False,
        "organization_name": "hashicorp",
        "run_app_url": "https://app.terraform.io/app/hashicorp/my-workspace/runs/run-i3Df5to9ELvibKpQ",
        "run_created_by": "username",
        "run_id": "run-i3Df5to9ELvibKpQ",
        "run_message": "Triggered via UI",
        "task_result_callback_url": f"{fake_api.url}{CALLBACK}",
        "task_result_enforcement_level": "mandatory",
        "task_result_id": "taskrs-2nH5dncYoXaMVQmJ",
        "vcs_branch": "main",
        "vcs_commit_url": f"https://github.com/hashicorp/terraform-random/commit/{COMMIT}",
        "vcs_pull_request_url": None,
        "workspace_name": "tfr_github_0",
        **changes,
    }


def send(gate, body, *, raw=None, given=None):
    raw = raw or json.dumps(body).encode()
    given = hmac.new(SECRET.encode(), raw, hashlib.sha512).hexdigest() if given is None else given
    from rest_framework.test import APIClient  # noqa: PLC0415 -- needs Django

    return APIClient().post(
        f"/api/v1/gate-calls/{gate.key}/",
        raw,
        content_type="application/json",
        headers={"x-tfc-task-signature": given},
    )


def get_callbacks(fake_api):
    """Return the statuses of all callbacks and the attributes of the last one."""
    bodies = [item["data"] for item in fake_api.said(f"PATCH {CALLBACK}")]
    assert {body["type"] for body in bodies} <= {"task-results"}
    return [body["attributes"]["status"] for body in bodies], bodies and bodies[-1]["attributes"]


def test_run_gets_status_and_passes_after_all_approvals(world, gate, fake_api):
    request = world.request(world.release(world.version(commit=COMMIT)))
    assert send(gate, build_payload(fake_api)).status_code == 200
    process_gate_connection(gate.pk)
    process_gate_connection(gate.pk)
    statuses, attributes = get_callbacks(fake_api)
    assert (
        statuses == ["running"]
        and "Awaiting approval from Engineering and Security" in attributes["message"]
    )
    world.approve(request)
    process_gate_connection(gate.pk)
    statuses, attributes = get_callbacks(fake_api)
    assert statuses[-1] == "passed" and attributes["url"].endswith(f"/{request.label}/")
    _, headers, _ = fake_api.calls[-1]
    assert headers["authorization"] == f"Bearer {TOKEN}"
    assert headers["content-type"] == "application/vnd.api+json"
    assert Event.objects.filter(type="deployment_gates.opened").count() == 1


def test_run_token_is_encrypted_hidden_and_deleted_after_decision(world, gate, fake_api):
    request = world.request(world.release(world.version(commit=COMMIT)))
    send(gate, build_payload(fake_api))
    gate_request = GateRequest.objects.get()
    assert gate_request.lent and TOKEN not in str(vars(gate_request))
    api = create_api_client(world.oskar)
    assert TOKEN not in api.get("/api/v1/projects/payments/gate-requests/").content.decode()
    world.approve(request)
    process_gate_connection(gate.pk)
    gate_request.refresh_from_db()
    assert (gate_request.state, gate_request.lent) == ("approved", "")


def test_run_token_survives_rotation_of_the_privacy_key(world, gate, fake_api, settings):
    world.request(world.release(world.version(commit=COMMIT)))
    send(gate, build_payload(fake_api))
    settings.PRIVACY_KEY = f"{'n' * 32} {settings.PRIVACY_KEY}"
    call_command("rewrap_subject_keys")
    settings.PRIVACY_KEY = "n" * 32
    assert decrypt_callback_token(GateRequest.objects.get()) == TOKEN


def test_run_token_is_deleted_on_disconnect(world, gate, fake_api):
    send(gate, build_payload(fake_api))
    disconnect_ci_system(gate.pk, by=world.oskar)
    assert GateRequest.objects.get().lent == ""


def test_setup_test_call_creates_no_gate_request(gate, fake_api):
    assert send(gate, build_payload(fake_api, access_token="test-token")).status_code == 200
    assert not GateRequest.objects.exists()


def test_signature_test_vector_is_accepted(gate):
    signature = (
        "b02ed8c2b200911276988e26cab8a37f16fec696638aa4c8f31ebdc8d3861f1d"
        "66aa686cbcd2c11f5defadde65a434fd52f267b085cdfa93c9e1ebbd22c3b8a4"
    )
    assert send(gate, None, raw=b'{"ok":true}', given=signature).status_code == 200
    assert send(gate, None, raw=b'{"ok":true }', given=signature).status_code == 403


def test_unsigned_call_is_rejected(gate, fake_api):
    assert send(gate, build_payload(fake_api), given="").status_code == 403
    assert not GateRequest.objects.exists()


@pytest.mark.parametrize("missing", ["task_result_id", "task_result_callback_url", "run_id"])
def test_signed_call_without_required_field_is_rejected(gate, fake_api, missing):
    body = build_payload(fake_api)
    del body[missing]
    response = send(gate, body)
    assert (response.status_code, response.json()["code"]) == (403, "call_refused")


def test_callback_url_on_another_host_is_rejected(gate, fake_api):
    elsewhere = build_payload(fake_api, task_result_callback_url="https://elsewhere.example.com/x")
    assert send(gate, elsewhere).status_code == 403


def test_waiting_run_gets_periodic_status_updates(world, gate, fake_api):
    world.request(world.release(world.version(commit=COMMIT)))
    send(gate, build_payload(fake_api))
    process_gate_connection(gate.pk)
    GateRequest.objects.update(said_at=timezone.now() - timedelta(minutes=4))
    process_gate_connection(gate.pk)
    assert get_callbacks(fake_api)[0] == ["running", "running"]


def test_approval_after_timeout_is_used_by_next_run(world, gate, fake_api):
    request = world.request(world.release(world.version(commit=COMMIT)))
    send(gate, build_payload(fake_api))
    GateRequest.objects.update(expires_at=timezone.now() + timedelta(minutes=4))
    process_gate_connection(gate.pk)
    statuses, attributes = get_callbacks(fake_api)
    assert statuses[-1] == "failed" and "Restart the run" in attributes["message"]
    world.approve(request)
    send(gate, build_payload(fake_api, run_id="run-2", task_result_id="taskrs-2"))
    process_gate_connection(gate.pk)
    assert get_callbacks(fake_api)[0][-1] == "passed"


def test_canceled_run_does_not_use_up_approval(world, gate, fake_api):
    request = world.approve(world.request(world.release(world.version(commit=COMMIT))))
    send(gate, build_payload(fake_api))
    fake_api.answers[f"PATCH {CALLBACK}"] = (401, {"errors": ["unauthorized"]})
    process_gate_connection(gate.pk)
    gate_request = GateRequest.objects.get()
    assert (gate_request.state, gate_request.has_claimed, gate_request.lent) == (
        "expired",
        False,
        "",
    )
    fake_api.answers[f"PATCH {CALLBACK}"] = (200, None)
    send(gate, build_payload(fake_api, run_id="run-2", task_result_id="taskrs-2"))
    process_gate_connection(gate.pk)
    statuses, attributes = get_callbacks(fake_api)
    assert statuses[-1] == "passed" and request.label in attributes["message"]


@pytest.mark.parametrize("changes", [{"is_speculative": True}, {"stage": "post_apply"}])
def test_run_that_applies_nothing_passes_without_approval(gate, fake_api, changes):
    send(gate, build_payload(fake_api, **changes))
    process_gate_connection(gate.pk)
    assert get_callbacks(fake_api)[0][-1] == "passed"
    assert not Event.objects.filter(type="deployment_gates.opened").exists()


def test_run_message_selects_request_only_by_prefix(world, gate, fake_api):
    one, two = world.request(), world.request(environment=world.production)
    attributes = {"vcs_commit_url": None}
    send(gate, build_payload(fake_api, run_message=f"{one.label} more room", **attributes))
    mentioned = f"Fix what {two.label} broke"
    send(
        gate,
        build_payload(fake_api, run_message=mentioned, task_result_id="taskrs-2", **attributes),
    )
    assert {item.asked_for for item in GateRequest.objects.all()} == {one.number, None}


def test_run_keeps_waiting_when_several_requests_match(world, gate, fake_api):
    for artifact in ("payments-api", "payments-worker"):
        world.approve(world.request(world.release(world.version(artifact, commit=COMMIT))))
    send(gate, build_payload(fake_api))
    process_gate_connection(gate.pk)
    statuses, attributes = get_callbacks(fake_api)
    assert statuses == ["running"] and "Several change requests match" in attributes["message"]


def test_connection_requires_environment(world, secrets, fake_api):
    with pytest.raises(InvalidInput) as error:
        connect_ci_system(
            world.project, system="terraform", url=fake_api.url, secret="x", by=world.oskar
        )
    assert "environment" in error.value.fields
