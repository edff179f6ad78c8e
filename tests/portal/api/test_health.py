from itertools import takewhile

import pytest
import redis

from portal.system import health
from tests.support.wait import wait_for


@pytest.fixture(autouse=True)
def _reset_worker_check(monkeypatch):
    monkeypatch.setitem(health.HEALTH_CHECKS, "worker", health.WorkerCheck())


def test_liveness_check_needs_no_dependencies(client):
    response = client.get("/livez")
    assert (response.status_code, response.json()) == (200, {"status": "ok"})
    assert "no-store" in response["Cache-Control"]


def test_readiness_fails_without_worker(client, db):
    response = client.get("/readyz")
    assert response.status_code == 503
    parts = response.json()["parts"]
    assert (parts["database"], parts["broker"]) == ("ok", "ok")
    assert parts["worker"].startswith("no worker responded")


def test_readiness_passes_with_all_dependencies(client, live_worker):
    def get_response_with_worker():
        response = client.get("/readyz")
        return response.json()["parts"]["worker"] == "ok" and response

    # On a busy machine, the worker can miss a ping's one-second limit.
    response = wait_for(get_response_with_worker, every=1)
    assert (response.status_code, response.json()["status"]) == (200, "ok"), response.text


def test_workers_are_pinged_at_most_every_five_seconds(live_worker, settings):
    broker = redis.Redis.from_url(settings.CELERY_BROKER_URL)
    channel = f"/{broker.get_connection_kwargs()['db']}.celery.pidbox"

    def count_new_pings():
        broker.publish(f"{channel}.end", "")
        messages = takewhile(lambda message: message["data"], subscription.listen())
        return len(list(messages))

    with broker, broker.pubsub() as subscription:
        subscription.psubscribe(f"{channel}*")
        next(subscription.listen())  # the confirmation
        worker = health.WorkerCheck()
        assert [worker() for _ in range(3)] == ["ok"] * 3
        assert count_new_pings() == 1
        worker._checked_at -= 6
        assert worker() == "ok"
        assert count_new_pings() == 1


@pytest.mark.slow
def test_readiness_names_unavailable_database_and_broker(client, db, monkeypatch, settings):
    settings.CELERY_BROKER_URL = "redis://127.0.0.1:1/0"

    def fail():
        from django.db import OperationalError  # noqa: PLC0415 -- only here

        raise OperationalError("away")

    with monkeypatch.context() as patch:
        patch.setattr(health.connection, "cursor", fail)
        parts = client.get("/readyz").json()["parts"]
    assert parts["database"] == "not responding"
    assert parts["broker"] == "not responding"


def test_worker_check_reports_unavailable_broker(monkeypatch):
    def fail(**_):
        raise OSError("refused")

    monkeypatch.setattr(health.app.control, "ping", fail)
    assert health.WorkerCheck()() == "the broker is not responding"


def test_liveness_rejects_post(client):
    assert client.post("/livez").status_code == 405
