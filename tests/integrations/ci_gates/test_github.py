"""GitHub deployment protection rule: incoming webhooks and outgoing decisions."""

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
from tests.support.api_clients import create_api_client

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
def gate(world, key, fake_api):
    return connect_ci_system(
        world.project,
        system="github",
        url=fake_api.url,
        account="4711",
        secret="hook",
        credentials="app",
        by=world.oskar,
    )


def build_event(fake_api, **changes):
    """Build a deployment_protection_rule ``requested`` event, as in octokit/webhooks."""
    return {
        "action": "requested",
        "environment": "staging",
        "event": "push",
        "deployment_callback_url": f"{fake_api.url}/repos/o/r/actions/runs/5001/deployment_protection_rule",
        "deployment": {"id": 1, "sha": COMMIT, "ref": "main", "payload": {}},
        "repository": {"id": 7, "full_name": "o/r", "html_url": "https://github.com/o/r"},
        "installation": {"id": 9},
        "sender": {"login": "mona", "id": 99},
        **changes,
    }


def send(gate, body, *, secret=SECRET, raw=None, **headers):
    raw = raw or json.dumps(body).encode()
    signature = "sha256=" + hmac.new(secret.encode(), raw, hashlib.sha256).hexdigest()
    from rest_framework.test import APIClient  # noqa: PLC0415 -- needs Django

    return APIClient().post(
        f"/api/v1/gate-calls/{gate.key}/",
        raw,
        content_type="application/json",
        headers={
            "x-github-event": "deployment_protection_rule",
            "x-hub-signature-256": signature,
            **headers,
        },
    )


def test_job_gets_status_comment_and_is_approved_after_all_approvals(world, gate, fake_api, key):
    request = world.request(world.release(world.version(commit=COMMIT)))
    url = "POST /repos/o/r/actions/runs/5001/deployment_protection_rule"
    fake_api.answers["POST /app/installations/9/access_tokens"] = (201, {"token": "ghs_1"})
    fake_api.answers[url] = (204, None)
    assert send(gate, build_event(fake_api)).status_code == 200
    assert send(gate, build_event(fake_api)).status_code == 200  # redelivered
    process_gate_connection(gate.pk)
    process_gate_connection(gate.pk)
    (note,) = fake_api.said(url)
    assert (
        "state" not in note and "Awaiting approval from Engineering and Security" in note["comment"]
    )
    world.approve(request)
    process_gate_connection(gate.pk)
    response = fake_api.said(url)[-1]
    assert (response["state"], response["environment_name"]) == ("approved", "staging")
    assert request.label in response["comment"]
    assert GateRequest.objects.get().state == "approved"
    assert Event.objects.filter(type="deployment_gates.opened").count() == 1

    _, headers, body = fake_api.calls[0]
    app_token = headers["authorization"].removeprefix("Bearer ")
    assert jwt.decode(app_token, jwt.Key.load(key, "RS256"), issuer="4711")
    assert body == {"repository_ids": [7], "permissions": {"deployments": "write"}}


def test_webhook_with_invalid_signature_is_rejected(gate, fake_api):
    body = build_event(fake_api)
    assert send(gate, body, secret="another").status_code == 403
    assert send(gate, body, **{"x-hub-signature-256": ""}).status_code == 403
    assert not GateRequest.objects.exists()


def test_signature_test_vector_is_accepted(world, gate):
    signature = "sha256=f21d7df85dfcb3ac3ba25a69761ea689a7ad16f49b283cb569d29f2dfa5ba505"
    response = send(
        gate,
        None,
        raw=b'{"ok":true}',
        **{"x-hub-signature-256": signature, "x-github-event": "ping"},
    )
    assert response.status_code == 200


def test_callback_url_on_another_host_is_rejected(gate, fake_api):
    body = build_event(fake_api, deployment_callback_url="https://elsewhere.example.com/runs/1/x")
    assert send(gate, body).status_code == 403


def test_github_error_is_recorded_and_retried(world, gate, fake_api):
    world.approve(world.request(world.release(world.version(commit=COMMIT))))
    send(gate, build_event(fake_api))
    fake_api.answers["POST /app/installations/9/access_tokens"] = (503, {})
    process_gate_connection(gate.pk)
    gate.refresh_from_db()
    assert "503" in gate.trouble and gate.failures == 1
    assert GateRequest.objects.get().state == "waiting"


def test_deployment_payload_can_name_change_request(world, gate, fake_api):
    request = world.request()
    deployment = {"id": 2, "sha": COMMIT, "payload": {"gatehouse": request.label}}
    send(gate, build_event(fake_api, deployment=deployment))
    assert GateRequest.objects.get().asked_for == request.number


def test_api_lists_gate_requests_without_secrets(world, gate, fake_api):
    send(gate, build_event(fake_api))
    api = create_api_client(world.oskar)
    (connection,) = api.get("/api/v1/projects/payments/gates/").json()["results"]
    assert str(gate.key) in connection["address"] and SECRET not in str(connection)
    (gate_request,) = api.get("/api/v1/projects/payments/gate-requests/").json()["results"]
    assert gate_request["link"] == "https://github.com/o/r/actions/runs/5001"
    assert api.delete(f"/api/v1/gates/{gate.pk}/").status_code == 204
    assert send(gate, build_event(fake_api)).status_code == 404


def test_page_connects_lists_and_disconnects(world, key, fake_api):
    from django.test import Client  # noqa: PLC0415 -- needs Django

    client = Client()
    client.force_login(world.oskar, backend="django.contrib.auth.backends.ModelBackend")
    url = "/projects/payments/gates/"
    fields = {"system": "github", "url": fake_api.url, "account": "4711", "secret": "hook"}
    response = client.post(url, fields)
    assert (
        response.status_code == 422
        and "GitHub Actions requires the field credentials" in response.content.decode()
    )
    assert client.post(url, {**fields, "credentials": "app"}).status_code == 302
    gate = GateConnection.objects.get()
    send(gate, build_event(fake_api))
    page = client.get(url).content.decode()
    assert str(gate.key) in page and COMMIT[:12] in page
    assert 'href="https://github.com/o/r/actions/runs/5001"' in page
    client.post(f"{url}{gate.pk}/disconnect/")
    assert "No CI systems are connected" in client.get(url).content.decode()


def test_cancelled_run_does_not_use_up_the_approval(world, gate, fake_api):
    request = world.approve(world.request(world.release(world.version(commit=COMMIT))))
    callback = "/repos/o/r/actions/runs/{}/deployment_protection_rule"
    fake_api.answers["POST /app/installations/9/access_tokens"] = (201, {"token": "ghs_1"})
    fake_api.answers[f"POST {callback.format(5001)}"] = (422, {"message": "No pending deployment"})
    fake_api.answers[f"POST {callback.format(5002)}"] = (204, None)
    send(gate, build_event(fake_api))
    process_gate_connection(gate.pk)
    request.refresh_from_db()
    assert (GateRequest.objects.get().state, request.run_cleared_at) == ("expired", None)
    assert not Event.objects.filter(type="deployment_gates.opened").exists()

    second = {"deployment_callback_url": fake_api.url + callback.format(5002)}
    send(gate, build_event(fake_api, deployment={"id": 2, "sha": COMMIT}, **second))
    process_gate_connection(gate.pk)
    assert fake_api.said(f"POST {callback.format(5002)}")[-1]["state"] == "approved"

    ci = create_api_client(factories.service_account(world.project).user)
    url = "/api/v1/projects/payments/environments/staging/gate/result/"
    assert ci.post(url, {"run": "5001", "result": "succeeded"}).status_code == 403
    assert ci.post(url, {"run": "5002", "result": "succeeded"}).json()["state"] == "succeeded"


@pytest.mark.parametrize(
    ("built_from", "state"),
    [("git@github.com:O/r.git", "rejected"), ("https://github.com/o/application", "approved")],
)
def test_named_request_compares_commits_within_its_own_repository(
    world, gate, fake_api, built_from, state
):
    version = world.version(commit="b" * 40, repository=built_from)
    request = world.approve(world.request(world.release(version)))
    url = "POST /repos/o/r/actions/runs/5001/deployment_protection_rule"
    fake_api.answers["POST /app/installations/9/access_tokens"] = (201, {"token": "ghs_1"})
    fake_api.answers[url] = (204, None)
    deployment = {"id": 2, "sha": COMMIT, "payload": {"gatehouse": request.label}}
    send(gate, build_event(fake_api, deployment=deployment))
    process_gate_connection(gate.pk)
    assert fake_api.said(url)[-1]["state"] == state
