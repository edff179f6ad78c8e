"""GitHub's protection rule: what it sends, and what we answer."""

import hashlib
import hmac
import json

import jwt
import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from audit.models import Event
from integrations.ci_gates.actions.connect import connect_ci_system
from integrations.ci_gates.models import GateConnection, GateRequest
from integrations.ci_gates.processing import process_gate_connection
from tests import factories
from tests.support.api_clients import client_of

COMMIT = "9f31" * 10
SECRET = "gatehouse-test"


@pytest.fixture
def key(secrets):
    private = rsa.generate_private_key(public_exponent=65537, key_size=2048)
    pem = private.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.TraditionalOpenSSL,
        serialization.NoEncryption(),
    )
    (secrets / "app").write_bytes(pem)
    (secrets / "hook").write_text(SECRET)
    return private.public_key()


@pytest.fixture
def gate(world, key, forge):
    return connect_ci_system(
        world.project,
        system="github",
        url=forge.url,
        account="4711",
        secret="hook",
        credentials="app",
        by=world.oskar,
    )


def question(forge, **changes):
    """The shape of octokit/webhooks' deployment_protection_rule, ``requested``."""
    return {
        "action": "requested",
        "environment": "staging",
        "event": "push",
        "deployment_callback_url": f"{forge.url}/repos/o/r/actions/runs/5001/deployment_protection_rule",
        "deployment": {"id": 1, "sha": COMMIT, "ref": "main", "payload": {}},
        "repository": {"id": 7, "full_name": "o/r", "html_url": "https://github.com/o/r"},
        "installation": {"id": 9},
        "sender": {"login": "mona", "id": 99},
        **changes,
    }


def send(gate, body, *, secret=SECRET, raw=None, **headers):
    raw = raw or json.dumps(body).encode()
    given = "sha256=" + hmac.new(secret.encode(), raw, hashlib.sha256).hexdigest()
    from rest_framework.test import APIClient  # noqa: PLC0415 -- needs Django

    return APIClient().post(
        f"/api/v1/gate-calls/{gate.key}/",
        raw,
        content_type="application/json",
        headers={
            "x-github-event": "deployment_protection_rule",
            "x-hub-signature-256": given,
            **headers,
        },
    )


def test_a_job_waits_is_told_how_it_stands_and_runs_when_everybody_has_signed(
    world, gate, forge, key
):
    request = world.request(world.release(world.version(commit=COMMIT)))
    there = "POST /repos/o/r/actions/runs/5001/deployment_protection_rule"
    forge.answers["POST /app/installations/9/access_tokens"] = (201, {"token": "ghs_1"})
    forge.answers[there] = (204, None)
    assert send(gate, question(forge)).status_code == 200
    assert send(gate, question(forge)).status_code == 200  # redelivered
    process_gate_connection(gate.pk)
    process_gate_connection(gate.pk)
    (note,) = forge.said(there)
    assert "state" not in note and "Waits for Engineering and Security" in note["comment"]
    world.signed(request)
    process_gate_connection(gate.pk)
    answer = forge.said(there)[-1]
    assert (answer["state"], answer["environment_name"]) == ("approved", "staging")
    assert request.label in answer["comment"]
    assert GateRequest.objects.get().state == "approved"
    assert Event.objects.filter(type="deployment_gates.opened").count() == 1

    _, headers, body = forge.calls[0]
    signed = headers["authorization"].removeprefix("Bearer ")
    assert jwt.decode(signed, key, algorithms=["RS256"], issuer="4711")
    assert body == {"repository_ids": [7], "permissions": {"deployments": "write"}}


def test_a_call_is_known_by_its_signature_over_the_raw_bytes(gate, forge):
    body = question(forge)
    assert send(gate, body, secret="another").status_code == 403
    assert send(gate, body, **{"x-hub-signature-256": ""}).status_code == 403
    assert not GateRequest.objects.exists()


def test_the_published_vector_of_the_signature(world, gate):
    given = "sha256=f21d7df85dfcb3ac3ba25a69761ea689a7ad16f49b283cb569d29f2dfa5ba505"
    answer = send(
        gate, None, raw=b'{"ok":true}', **{"x-hub-signature-256": given, "x-github-event": "ping"}
    )
    assert answer.status_code == 200


def test_our_token_goes_nowhere_else_than_to_the_api_that_was_connected(gate, forge):
    body = question(forge, deployment_callback_url="https://elsewhere.example.com/runs/1/x")
    assert send(gate, body).status_code == 403


def test_what_github_does_not_take_is_tried_again(world, gate, forge):
    world.signed(world.request(world.release(world.version(commit=COMMIT))))
    send(gate, question(forge))
    forge.answers["POST /app/installations/9/access_tokens"] = (503, {})
    process_gate_connection(gate.pk)
    gate.refresh_from_db()
    assert "503" in gate.trouble and gate.failures == 1
    assert GateRequest.objects.get().state == "waiting"


def test_the_pipeline_may_name_the_change_request(world, gate, forge):
    request = world.request()
    deployment = {"id": 2, "sha": COMMIT, "payload": {"gatehouse": request.label}}
    send(gate, question(forge, deployment=deployment))
    assert GateRequest.objects.get().asked_for == request.number


def test_what_was_asked_is_listed_and_no_secret_is_shown(world, gate, forge):
    send(gate, question(forge))
    api = client_of(world.oskar)
    (listed,) = api.get("/api/v1/projects/payments/gates/").json()["results"]
    assert str(gate.key) in listed["address"] and SECRET not in str(listed)
    (asked,) = api.get("/api/v1/projects/payments/gate-requests/").json()["results"]
    assert asked["link"] == "https://github.com/o/r/actions/runs/5001"
    assert api.delete(f"/api/v1/gates/{gate.pk}/").status_code == 204
    assert send(gate, question(forge)).status_code == 404


def test_the_page_connects_shows_and_disconnects(world, key, forge):
    from django.test import Client  # noqa: PLC0415 -- needs Django

    client = Client()
    client.force_login(world.oskar, backend="django.contrib.auth.backends.ModelBackend")
    there = "/projects/payments/gates/"
    fields = {"system": "github", "url": forge.url, "account": "4711", "secret": "hook"}
    refused = client.post(there, fields)
    assert (
        refused.status_code == 422
        and "GitHub Actions needs its credentials" in refused.content.decode()
    )
    assert client.post(there, {**fields, "credentials": "app"}).status_code == 302
    gate = GateConnection.objects.get()
    send(gate, question(forge))
    page = client.get(there).content.decode()
    assert str(gate.key) in page and COMMIT[:12] in page
    assert 'href="https://github.com/o/r/actions/runs/5001"' in page
    client.post(f"{there}{gate.pk}/disconnect/")
    assert "No system yet" in client.get(there).content.decode()


def test_cancelled_run_does_not_use_up_the_approval(world, gate, forge):
    request = world.signed(world.request(world.release(world.version(commit=COMMIT))))
    callback = "/repos/o/r/actions/runs/{}/deployment_protection_rule"
    forge.answers["POST /app/installations/9/access_tokens"] = (201, {"token": "ghs_1"})
    forge.answers[f"POST {callback.format(5001)}"] = (422, {"message": "No pending deployment"})
    forge.answers[f"POST {callback.format(5002)}"] = (204, None)
    send(gate, question(forge))
    process_gate_connection(gate.pk)
    request.refresh_from_db()
    assert (GateRequest.objects.get().state, request.run_cleared_at) == ("expired", None)
    assert not Event.objects.filter(type="deployment_gates.opened").exists()

    second = {"deployment_callback_url": forge.url + callback.format(5002)}
    send(gate, question(forge, deployment={"id": 2, "sha": COMMIT}, **second))
    process_gate_connection(gate.pk)
    assert forge.said(f"POST {callback.format(5002)}")[-1]["state"] == "approved"

    ci = client_of(factories.service_account(world.project).user)
    url = "/api/v1/projects/payments/environments/staging/gate/result/"
    assert ci.post(url, {"run": "5001", "result": "succeeded"}).status_code == 403
    assert ci.post(url, {"run": "5002", "result": "succeeded"}).json()["state"] == "succeeded"


@pytest.mark.parametrize(
    ("built_from", "state"),
    [("git@github.com:O/r.git", "rejected"), ("https://github.com/o/application", "approved")],
)
def test_named_request_compares_commits_within_its_own_repository(
    world, gate, forge, built_from, state
):
    version = world.version(commit="b" * 40, repository=built_from)
    request = world.signed(world.request(world.release(version)))
    there = "POST /repos/o/r/actions/runs/5001/deployment_protection_rule"
    forge.answers["POST /app/installations/9/access_tokens"] = (201, {"token": "ghs_1"})
    forge.answers[there] = (204, None)
    deployment = {"id": 2, "sha": COMMIT, "payload": {"gatehouse": request.label}}
    send(gate, question(forge, deployment=deployment))
    process_gate_connection(gate.pk)
    assert forge.said(there)[-1]["state"] == state
