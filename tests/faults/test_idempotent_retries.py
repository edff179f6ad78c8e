"""A POST that is retried with the same idempotency key runs once, even if the web process is killed."""

import threading
from contextlib import contextmanager, suppress

import httpx
import psycopg
import pytest

from tests.support.full_stack import DATABASE

pytestmark = pytest.mark.slow

COUNT_REQUESTS = "SELECT count(*) FROM releases_changerequest WHERE reason = %s"
COUNT_LOCK_WAITERS = "SELECT count(*) FROM pg_locks WHERE relation = %s::regclass AND NOT granted"


@contextmanager
def unreadable(stack, table):
    """Lock the table so that readers block until the context exits."""
    with psycopg.connect(stack.postgres.url("postgres", DATABASE)) as superuser:
        superuser.execute(f"LOCK TABLE {table} IN ACCESS EXCLUSIVE MODE")
        yield lambda: stack.rows.one(COUNT_LOCK_WAITERS, table)


@contextmanager
def in_background(call):
    """Send the call in a background thread and discard its response."""

    def send():
        with suppress(httpx.TransportError):
            call()

    sender = threading.Thread(target=send)
    sender.start()
    yield
    sender.join()


def test_change_request_is_created_once_when_web_process_is_killed(stack, company):
    def submit():
        return company.ci.http.post(
            "projects/payments/change-requests/",
            json={"release": release, "environment": "staging", "reason": reason},
            headers={"Idempotency-Key": reason},
        )

    def killed_before_its_commit():
        # The response needs this table, so the request blocks after writing and before committing.
        with unreadable(stack, "deployments_deployment") as count_waiters, in_background(submit):
            company.until(count_waiters)
            stack.kill("web")

    def killed_after_its_commit():
        with in_background(submit):
            company.until(lambda: stack.rows.one(COUNT_REQUESTS, reason), every=0)
            stack.kill("web")

    for kill in (killed_before_its_commit, killed_after_its_commit):
        reason = kill.__name__
        release = company.release(f"once-{reason}")["version"]
        kill()
        stack.start("web")
        response = company.until(
            lambda: (attempt := submit()).status_code != 409 and attempt, seconds=10
        )
        assert response.status_code == 201, response.text
        assert submit().json() == response.json()
        assert stack.rows.one(COUNT_REQUESTS, reason) == 1
