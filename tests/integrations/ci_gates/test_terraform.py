"""Terraform's run task: a run asks, is told how it stands, and gets its answer within the hour."""

import hashlib
import hmac
import json
from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from catalog.errors import InvalidInput
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.actions.disconnect import disconnect_ci_system
from integrations.ci_gates.models import GateRequest
from integrations.ci_gates.processing import process_gate_connection
from tests.support.api_clients import client_of

COMMIT = "7d8fb2a2d601edebdb7a59ad2088a96673637d22"
SECRET = "gatehouse-test"
TOKEN = "4QEuyyxug1f2rw.atlasv1.iDyxqhXGVZ0ykes53YdQyHyYtFOrdAWNBxcVUgWvzb64NFHjcquu8gJMEdUwoSLRu4Q"
CALLBACK = "/api/v2/task-results/5ea8d46c-2ceb-42cd-83f2-82e54697bddd/callback"


@pytest.fixture
def gate(world, secrets, forge):
    (secrets / "run-task").write_text(SECRET)
    forge.answers[f"PATCH {CALLBACK}"] = (200, None)
    return connect_ci_system(
        world.project,
        system="terraform",
        url=forge.url,
        environment="staging",
        secret="run-task",
        by=world.oskar,
    )


def asked(forge, **changes):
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
        "task_result_callback_url": f"{forge.url}{CALLBACK}",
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


def told(forge):
    """The statuses of all answers, and the last one whole."""
    bodies = [each["data"] for each in forge.said(f"PATCH {CALLBACK}")]
    assert {each["type"] for each in bodies} <= {"task-results"}
    return [each["attributes"]["status"] for each in bodies], bodies and bodies[-1]["attributes"]


def test_a_run_waits_is_told_how_it_stands_and_goes_on_when_everybody_has_signed(
    world, gate, forge
):
    request = world.request(world.release(world.version(commit=COMMIT)))
    assert send(gate, asked(forge)).status_code == 200
    process_gate_connection(gate.pk)
    process_gate_connection(gate.pk)
    statuses, said = told(forge)
    assert statuses == ["running"] and "Waits for Engineering and Security" in said["message"]
    world.signed(request)
    process_gate_connection(gate.pk)
    statuses, said = told(forge)
    assert statuses[-1] == "passed" and said["url"].endswith(f"/{request.label}/")
    _, headers, _ = forge.calls[-1]
    assert headers["authorization"] == f"Bearer {TOKEN}"
    assert headers["content-type"] == "application/vnd.api+json"
    assert Event.objects.filter(type="deployment_gates.opened").count() == 1


def test_the_runs_token_is_sealed_shown_nowhere_and_gone_with_the_answer(world, gate, forge):
    request = world.request(world.release(world.version(commit=COMMIT)))
    send(gate, asked(forge))
    kept = GateRequest.objects.get()
    assert kept.lent and TOKEN not in str(vars(kept))
    api = client_of(world.oskar)
    assert TOKEN not in api.get("/api/v1/projects/payments/gate-requests/").content.decode()
    world.signed(request)
    process_gate_connection(gate.pk)
    kept.refresh_from_db()
    assert (kept.state, kept.lent) == ("approved", "")


def test_the_token_goes_when_the_system_is_disconnected(world, gate, forge):
    send(gate, asked(forge))
    disconnect_ci_system(gate.pk, by=world.oskar)
    assert GateRequest.objects.get().lent == ""


def test_setting_the_task_up_asks_nothing(gate, forge):
    assert send(gate, asked(forge, access_token="test-token")).status_code == 200
    assert not GateRequest.objects.exists()


def test_the_published_vector_of_the_signature(gate):
    given = (
        "b02ed8c2b200911276988e26cab8a37f16fec696638aa4c8f31ebdc8d3861f1d"
        "66aa686cbcd2c11f5defadde65a434fd52f267b085cdfa93c9e1ebbd22c3b8a4"
    )
    assert send(gate, None, raw=b'{"ok":true}', given=given).status_code == 200
    assert send(gate, None, raw=b'{"ok":true }', given=given).status_code == 403


def test_a_call_without_a_signature_is_refused(gate, forge):
    assert send(gate, asked(forge), given="").status_code == 403
    assert not GateRequest.objects.exists()


@pytest.mark.parametrize("missing", ["task_result_id", "task_result_callback_url", "run_id"])
def test_a_signed_call_without_what_it_always_has_is_refused(gate, forge, missing):
    body = asked(forge)
    del body[missing]
    answer = send(gate, body)
    assert (answer.status_code, answer.json()["code"]) == (403, "call_refused")


def test_the_token_goes_nowhere_else_than_to_where_somebody_connected(gate, forge):
    elsewhere = asked(forge, task_result_callback_url="https://elsewhere.example.com/x")
    assert send(gate, elsewhere).status_code == 403


def test_a_run_hears_from_us_before_it_gives_up(world, gate, forge):
    world.request(world.release(world.version(commit=COMMIT)))
    send(gate, asked(forge))
    process_gate_connection(gate.pk)
    GateRequest.objects.update(said_at=timezone.now() - timedelta(minutes=4))
    process_gate_connection(gate.pk)
    assert told(forge)[0] == ["running", "running"]


def test_who_signs_after_the_hour_is_asked_by_the_next_run(world, gate, forge):
    request = world.request(world.release(world.version(commit=COMMIT)))
    send(gate, asked(forge))
    GateRequest.objects.update(expires_at=timezone.now() + timedelta(minutes=4))
    process_gate_connection(gate.pk)
    statuses, said = told(forge)
    assert statuses[-1] == "failed" and "start the run again" in said["message"]
    world.signed(request)
    send(gate, asked(forge, run_id="run-2", task_result_id="taskrs-2"))
    process_gate_connection(gate.pk)
    assert told(forge)[0][-1] == "passed"


def test_a_run_that_was_cancelled_uses_up_no_approval(world, gate, forge):
    request = world.signed(world.request(world.release(world.version(commit=COMMIT))))
    send(gate, asked(forge))
    forge.answers[f"PATCH {CALLBACK}"] = (401, {"errors": ["unauthorized"]})
    process_gate_connection(gate.pk)
    ended = GateRequest.objects.get()
    assert (ended.state, ended.has_claimed, ended.lent) == ("expired", False, "")
    forge.answers[f"PATCH {CALLBACK}"] = (200, None)
    send(gate, asked(forge, run_id="run-2", task_result_id="taskrs-2"))
    process_gate_connection(gate.pk)
    statuses, said = told(forge)
    assert statuses[-1] == "passed" and request.label in said["message"]


@pytest.mark.parametrize("changes", [{"is_speculative": True}, {"stage": "post_apply"}])
def test_what_applies_nothing_needs_no_approval(gate, forge, changes):
    send(gate, asked(forge, **changes))
    process_gate_connection(gate.pk)
    assert told(forge)[0][-1] == "passed"
    assert not Event.objects.filter(type="deployment_gates.opened").exists()


def test_a_message_names_a_request_by_beginning_with_it(world, gate, forge):
    one, two = world.request(), world.request(environment=world.production)
    said = {"vcs_commit_url": None}
    send(gate, asked(forge, run_message=f"{one.label} more room", **said))
    mentioned = f"Mend what {two.label} broke"
    send(gate, asked(forge, run_message=mentioned, task_result_id="taskrs-2", **said))
    assert {each.asked_for for each in GateRequest.objects.all()} == {one.number, None}


def test_two_that_fit_are_none(world, gate, forge):
    for artifact in ("payments-api", "payments-worker"):
        world.signed(world.request(world.release(world.version(artifact, commit=COMMIT))))
    send(gate, asked(forge))
    process_gate_connection(gate.pk)
    statuses, said = told(forge)
    assert statuses == ["running"] and "does not guess" in said["message"]


def test_terraform_names_no_environment_so_the_connection_does(world, secrets, forge):
    with pytest.raises(InvalidInput) as refused:
        connect_ci_system(
            world.project, system="terraform", url=forge.url, secret="x", by=world.oskar
        )
    assert "environment" in refused.value.fields
