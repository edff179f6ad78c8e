"""When PostgreSQL stops, committed data survives and everything recovers automatically."""

import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests import factories

pytestmark = pytest.mark.slow


def kill_the_postmaster(stack):
    stack.kill("postgres", with_children=False)


def shut_down_immediately(stack):
    stack.stop("postgres", signal.SIGQUIT)


def image(n):
    return {
        "artifact": "payments-api",
        "kind": "image",
        "version": f"9.{n}.0",
        "digest": factories.digest(f"database {n}"),
        "source": {"authors": [{"name": "Dana", "email": "dana@example.com"}]},
    }


@pytest.mark.parametrize("stop_database", [kill_the_postmaster, shut_down_immediately])
def test_deployment_resumes_after_database_restart_and_finishes_once(
    stack, company, make_pending_request, stop_database
):
    number, digest = make_pending_request(f"2.0.0-{stop_database.__name__[:4]}")
    company.pause_rollouts()
    company.sofia.post(
        f"change-requests/{number}/approve/",
        {"statement_digest": digest, "comment": ""},
        status=200,
    )
    company.until(lambda: stack.rows.events(number).count("deployments.applied") == 2)
    before = stack.rows.events(number)
    logged = len(stack.log("worker"))
    stop_database(stack)
    company.until(lambda: "OperationalError" in stack.log("worker")[logged:])
    stack.start("postgres")
    assert stack.rows.events(number)[: len(before)] == before, "committed events survive"
    company.resume_rollouts()
    company.until(lambda: stack.sweep() or stack.rows.state(number) == "deployed", every=0.5)
    events = stack.rows.events(number)
    assert events.count("deployments.started") == events.count("deployments.succeeded") == 1
    assert events.count("deployments.applied") == events.count("deployments.verified") == 2
    assert events.count("releases.deployed") == 1
    assert not {"deployments.failed", "deployments.errored"} & set(events)
    assert stack.alive("web") and stack.alive("worker"), "no restart was needed"


def test_calls_during_outage_return_503_and_confirmed_writes_survive(stack, company):
    responses, in_progress = {}, threading.Event()

    def register(n):
        response = company.ci.http.post(
            "projects/payments/artifact-versions/",
            json=image(n),
            headers={"Idempotency-Key": f"database-{n}"},
        )
        responses[n] = response
        if n == 20:
            in_progress.set()

    with ThreadPoolExecutor(4) as calls:
        futures = [calls.submit(register, n) for n in range(60)]
        in_progress.wait(30)
        kill_the_postmaster(stack)
        for future in futures:
            future.result(60)
    failed = {n: response for n, response in responses.items() if response.status_code != 201}
    assert failed, "some calls hit the outage"
    for response in failed.values():
        assert response.status_code == 503, response.text
        assert response.headers["content-type"] == "application/problem+json"
        assert response.json()["code"] == "unavailable"
    stack.start("postgres")
    stored = {row[0] for row in stack.rows.all("SELECT version FROM catalog_artifactversion")}
    assert {image(n)["version"] for n in responses.keys() - failed.keys()} <= stored

    for n in failed:  # retry, as a pipeline would
        retry = company.ci.http.post("projects/payments/artifact-versions/", json=image(n))
        assert retry.status_code in {200, 201}, retry.text
    events = stack.rows.one(
        "SELECT count(*) FROM audit_event WHERE type = 'catalog.artifact_version_registered' "
        "AND facts -> 'data' ->> 'digest' = ANY(%s)",
        [image(n)["digest"] for n in responses],
    )
    assert (events, len(responses)) == (60, 60), "each version was registered once"


def test_web_recovers_all_connections_without_restart(stack, company):
    pid = stack.processes["web"].pid
    with ThreadPoolExecutor(8) as calls:  # a connection in each of the web's threads
        list(calls.map(lambda _: company.ci.get("projects/"), range(16)))
    kill_the_postmaster(stack)
    assert company.ci.http.get("projects/").status_code == 503
    assert company.ci.http.get(f"{stack.url}/livez").status_code == 200, (
        "otherwise the process would be restarted"
    )
    ready = company.ci.http.get(f"{stack.url}/readyz")
    assert (ready.status_code, ready.json()["parts"]["database"]) == (503, "not responding")
    page = company.page("priya", "/", status=503)
    assert "Database unavailable" in page.text
    assert page.headers["retry-after"] == "5"
    stack.start("postgres")
    with ThreadPoolExecutor(8) as calls:
        statuses = list(
            calls.map(lambda _: company.ci.http.get("projects/").status_code, range(16))
        )
    assert statuses == [200] * 16
    company.page("priya", "/")
    os.kill(pid, 0)


@pytest.mark.django_db(transaction=True)
def test_lock_timeout_returns_503():
    """A forgotten psql session must not block request threads forever."""
    from django.db import connection  # noqa: PLC0415 -- needs Django

    from tests.support.api_scenario import ApiScenario  # noqa: PLC0415 -- needs Django
    from tests.support.database import name, server  # noqa: PLC0415 -- needs Django

    world = ApiScenario()
    world.policy()
    request = world.request()
    sofia, path = world.as_("sofia"), f"/api/v1/change-requests/{request['number']}/"
    payload = {"statement_digest": request["statement_digest"], "comment": ""}
    with connection.cursor() as cursor:
        cursor.execute("SHOW lock_timeout")
        assert cursor.fetchone() == ("10s",)
        cursor.execute("SET lock_timeout = '300ms'")
    with server().superuser(name()) as other_session, other_session.transaction():
        other_session.execute(
            "SELECT 1 FROM releases_changerequest WHERE number = %s FOR UPDATE", [request["number"]]
        )
        blocked = sofia.post(f"{path}approve/", payload)
        assert (blocked.status_code, blocked.json()["code"]) == (503, "unavailable")
    assert sofia.get(path).json()["approvals"] == []
    assert sofia.post(f"{path}approve/", payload).status_code == 200
