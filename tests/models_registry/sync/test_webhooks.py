"""MLflow webhooks must be signed, and only trigger a sync of the model that they name."""

import base64
import hashlib
import hmac
import json
import uuid
from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from models_registry.actions import lease
from models_registry.actions.purge_deliveries import purge_webhook_deliveries
from models_registry.models import Hint, ModelVersion, WebhookDelivery
from models_registry.sync.queue import SYNC_HINTED_MODELS_TASK
from models_registry.sync.webhooks import signature
from tests.models_registry.scenario import register_trained_version
from tests.support.broker import capture_tasks

SECRET = "portal-test-secret"
CREATED = {
    "entity": "model_version",
    "action": "created",
    "timestamp": "2026-01-01T00:00:00+00:00",
    "data": {"name": "credit-risk", "version": "1", "source": "models:/m-1", "run_id": None},
}
EXAMPLE = {"name": "example_model", "version": "1", "source": "models:/123", "run_id": "abcd"}


@pytest.fixture
def with_webhook(model_project, secrets):
    (secrets / "credit.webhook").write_text(SECRET)
    model_project.change(webhook_secret="credit.webhook")
    return model_project


@pytest.fixture
def post(with_webhook, client):
    """Return a function that delivers a webhook as MLflow does. Extra keywords override headers."""

    def deliver(document=CREATED, *, key=None, age=0, secret=SECRET, body=None, **headers):
        raw = json.dumps(document).encode() if body is None else body
        sent = {
            "X-MLflow-Delivery-Id": str(uuid.uuid4()),
            "X-MLflow-Timestamp": str(int(timezone.now().timestamp()) - age),
            **headers,
        }
        signed = f"{sent['X-MLflow-Delivery-Id']}.{sent['X-MLflow-Timestamp']}.".encode() + raw
        digest = hmac.new(secret.encode(), signed, hashlib.sha256).digest()
        sent.setdefault("X-MLflow-Signature", f"v1,{base64.b64encode(digest).decode()}")
        sent = {name: value for name, value in sent.items() if value is not None}
        url = reverse("mlflow-webhook", args=[key or with_webhook.registry.webhook_key])
        return client.post(url, raw, content_type="application/json", headers=sent)

    return deliver


def test_signature_matches_mlflow_test_vector():
    body = (
        b'{"entity": "model_version_alias", "action": "created", "timestamp": '
        b'"2026-01-01T00:00:00+00:00", "data": {"name": "credit-risk", "alias": "champion", '
        b'"version": "7"}}'
    )
    signed = signature(SECRET, "6f1c2f0e-7d0b-4d0a-9a64-0a1b2c3d4e5f", "1767225600", body)
    assert signed == b"v1,5d0IMH0RVdfirz+8uofaOss2vCj1k5yBdSDFNNWSxU8="


@pytest.mark.slow
def test_delivery_queues_sync_of_model(with_webhook, post, anna):
    anna.model("credit-risk")
    register_trained_version(anna)
    response = post()
    assert response.json() == {"detail": "Accepted: the model is queued for sync."}
    assert not ModelVersion.objects.exists()  # The payload itself is never imported.
    with_webhook.process_hints()
    assert with_webhook.version("credit-risk").artifact_version
    assert not Hint.objects.exists()


def test_hint_arriving_at_end_of_sync_is_requeued(with_webhook, anna, monkeypatch):
    """The hint's own task found the registry locked, so the running sync must requeue it."""
    anna.model("credit-risk")
    release = lease.release_sync_lease

    def late(registry, *, holder):
        Hint.objects.create(registry=registry, model_name="credit-risk")
        release(registry, holder=holder)

    monkeypatch.setattr("models_registry.actions.lease.release_sync_lease", late)
    with capture_tasks() as enqueued:
        with_webhook.process_hints()
    assert (SYNC_HINTED_MODELS_TASK, with_webhook.registry.pk) in enqueued


def test_only_the_named_model_is_synced(with_webhook, post, anna, fake_mlflow):
    for name in ("credit-risk", "other"):
        anna.model(name)
        anna.version(name)
    post()
    fake_mlflow.calls.clear()
    with_webhook.process_hints()
    assert {params.get("name") for call, params in fake_mlflow.calls if call.endswith("/get")} == {
        "credit-risk"
    }
    assert ModelVersion.objects.count() == 1


def test_duplicate_delivery_is_ignored(post):
    headers = {"X-MLflow-Delivery-Id": "6f1c2f0e"}
    post(**headers)
    Hint.objects.all().delete()
    assert post(**headers).json() == {"detail": "Ignored: duplicate delivery."}
    assert not Hint.objects.exists()


@pytest.mark.parametrize(
    ("overrides", "message"),
    [
        ({"secret": "another"}, "Invalid signature"),
        ({"X-MLflow-Signature": None}, "X-MLflow-Signature are required"),
        ({"X-MLflow-Signature": "v1,é"}, "Invalid signature"),
        ({"X-MLflow-Delivery-Id": ""}, "X-MLflow-Signature are required"),
        ({"X-MLflow-Delivery-Id": "x" * 101}, "X-MLflow-Signature are required"),
        ({"age": 601}, "The maximum age is 600 seconds"),
        ({"age": -120}, "was signed -1"),
        ({"X-MLflow-Timestamp": "soon"}, "must be a Unix time"),
        ({"body": b"<xml>"}, "not JSON"),
        ({"body": b'{"data": []}'}, "with a data field"),
        ({"body": b" " * (256 * 1024 + 1)}, "must not exceed 262144 bytes"),
    ],
    ids=[
        "forged", "unsigned", "nonsense", "no id", "long id", "stale", "ahead", "no time", "no json",
        "no data", "too large",
    ],
)  # fmt: skip
def test_invalid_delivery_is_rejected(post, overrides, message):
    response = post(**overrides)
    assert response.status_code == 403
    assert response.json()["code"] == "webhook_refused"
    assert message in response.json()["detail"]
    assert not Hint.objects.exists()
    assert not WebhookDelivery.objects.exists()


def test_reformatted_body_fails_signature_check(post):
    raw = json.dumps(CREATED).encode()
    stamp = str(int(timezone.now().timestamp()))
    valid_signature = signature(SECRET, "1", stamp, raw).decode()
    headers = {
        "X-MLflow-Delivery-Id": "1",
        "X-MLflow-Timestamp": stamp,
        "X-MLflow-Signature": valid_signature,
    }
    assert post(body=raw.replace(b", ", b","), **headers).status_code == 403
    assert post(body=raw, **headers).status_code == 200


def test_unknown_registry_returns_404(post):
    assert post(key=uuid.uuid4()).status_code == 404


def test_registry_without_secret_rejects_webhooks(with_webhook, post):
    with_webhook.change(webhook_secret="")
    assert post().status_code == 404


def test_disabled_registry_rejects_webhooks(with_webhook, post):
    with_webhook.change(is_active=False)
    assert post().status_code == 404


def test_unreadable_secret_rejects_delivery(with_webhook, post, secrets):
    (secrets / "credit.webhook").unlink()
    assert "webhook secret is unreadable" in post().json()["detail"]


@pytest.mark.parametrize(
    "document",
    [
        {**CREATED, "data": EXAMPLE},
        {**CREATED, "entity": "model_version_alias", "data": {**EXAMPLE, "alias": "example_alias"}},
        {**CREATED, "entity": "budget_policy", "data": {"name": "credit-risk"}},
        {**CREATED, "data": {}},
        {**CREATED, "data": {"name": 7}},
        {**CREATED, "data": {"name": "x" * 501}},
    ],
    ids=["test", "test alias", "other entity", "nameless", "no name", "long name"],
)
def test_and_non_model_deliveries_are_ignored(post, document):
    assert post(document).status_code == 200
    assert not Hint.objects.exists()


def test_model_outside_name_pattern_is_ignored(with_webhook, post):
    with_webhook.change(name_pattern="fraud-*")
    assert "does not match the registry's name patterns" in post().json()["detail"]
    assert not Hint.objects.exists()


def test_real_model_named_like_mlflow_example_is_synced(post):
    post({**CREATED, "data": {"name": "example_model", "version": "3", "source": "s3://x"}})
    assert Hint.objects.get().model_name == "example_model"


def test_old_deliveries_are_purged(post):
    post()
    WebhookDelivery.objects.update(received_at=timezone.now() - timedelta(days=2))
    post()
    assert purge_webhook_deliveries() == 1
    assert WebhookDelivery.objects.count() == 1
