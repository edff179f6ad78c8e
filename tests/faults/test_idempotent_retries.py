"""kill -9 of the web while it answers a POST: the same call with the same key is done once."""

import threading
from contextlib import contextmanager, suppress

import httpx
import psycopg
import pytest

from tests.support.full_stack import DATABASE

pytestmark = pytest.mark.slow

ASKED = "SELECT count(*) FROM releases_changerequest WHERE reason = %s"
WAITING = "SELECT count(*) FROM pg_locks WHERE relation = %s::regclass AND NOT granted"


@contextmanager
def unreadable(house, table):
    """Whoever reads the table waits until the end."""
    with psycopg.connect(house.postgres.url("postgres", DATABASE)) as superuser:
        superuser.execute(f"LOCK TABLE {table} IN ACCESS EXCLUSIVE MODE")
        yield lambda: house.rows.one(WAITING, table)


@contextmanager
def lost(call):
    """The call is on its way; nobody hears its answer."""

    def send():
        with suppress(httpx.TransportError):
            call()

    sender = threading.Thread(target=send)
    sender.start()
    yield
    sender.join()


def test_a_request_is_opened_once_whenever_the_process_that_answers_dies(house, firm):
    def ask():
        return firm.ci.http.post(
            "projects/payments/change-requests/",
            json={"release": release, "environment": "staging", "reason": reason},
            headers={"Idempotency-Key": reason},
        )

    def killed_before_its_commit():
        # What the answer is made of cannot be read, so the change is made and the answer is not.
        with unreadable(house, "deployments_deployment") as waits, lost(ask):
            firm.until(waits)
            house.kill("web")

    def killed_after_its_commit():
        with lost(ask):
            firm.until(lambda: house.rows.one(ASKED, reason), every=0)
            house.kill("web")

    for kill in (killed_before_its_commit, killed_after_its_commit):
        reason = kill.__name__
        release = firm.release(f"once-{reason}")["version"]
        kill()
        house.start("web")
        answer = firm.until(lambda: (now := ask()).status_code != 409 and now, seconds=10)
        assert answer.status_code == 201, answer.text
        assert ask().json() == answer.json()
        assert house.rows.one(ASKED, reason) == 1
