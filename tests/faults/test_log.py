"""Acknowledged events and signed checkpoints survive killing PostgreSQL, the sequencer or the signer.

Set GATEHOUSE_TORTURE to the number of kills for a longer run.
"""

import os
import random
import subprocess
import sys
import threading
import time

import psycopg
import pytest

from tests.audit.signer.test_crash_recovery import Reader
from tests.support.audit_log import BODY, SignerFixture
from tests.support.full_stack import CHECKOUT, DATABASE, FullStack
from tests.support.wait import wait_for

KILLS = int(os.environ.get("GATEHOUSE_TORTURE", "6"))
pytestmark = [pytest.mark.slow, pytest.mark.drill, pytest.mark.timeout(600 + 20 * KILLS)]
VICTIMS = ("postgres", "signer", "sequencer")
INSERT = "INSERT INTO audit_event (stream, body) VALUES (%s, %s) RETURNING uid::text"


@pytest.fixture
def server():
    stack = FullStack.create()
    try:
        stack.set_up()
        yield stack
    finally:
        stack.close()


class Writer(threading.Thread):
    """Inserts audit events and records the IDs that the database acknowledged."""

    def __init__(self, url, stream):
        super().__init__()
        self.url, self.stream = url, stream
        self.stopping, self.acknowledged = threading.Event(), []

    def run(self):
        while not self.stopping.is_set():
            try:
                with psycopg.connect(self.url, autocommit=True, connect_timeout=5) as connection:
                    while not self.stopping.wait(0.005):
                        row = connection.execute(INSERT, [self.stream, BODY.format(1)]).fetchone()
                        self.acknowledged.append(row[0])
            except psycopg.Error:
                time.sleep(0.1)


def start_process(name, server, signing):
    urls = {
        f"DATABASE_{role.upper()}_URL": server.postgres.url(f"gatehouse_{role}", DATABASE)
        for role in ("sequencer", "signer")
    }
    with (server.home / f"{name}.log").open("wb") as log:
        return subprocess.Popen(
            [sys.executable, "-m", f"audit.{name}"], cwd=CHECKOUT, stdout=log, stderr=log,
            env=server.environment | urls | signing.environment,
        )  # fmt: skip


def test_killing_any_process_loses_no_acknowledged_or_signed_data(server, tmp_path):
    rng, signing = random.Random(5), SignerFixture(tmp_path)
    url = server.postgres.url("gatehouse_app", DATABASE)
    reader, writers = Reader(signing), [Writer(url, f"thing/{number}") for number in range(4)]
    running = {name: start_process(name, server, signing) for name in ("sequencer", "signer")}
    try:
        for thread in (reader, *writers):
            thread.start()
        wait_for(lambda: reader.seen, 60)
        for number in range(KILLS):
            time.sleep(rng.random())
            # Kill each process in turn, and sometimes two at once.
            for name in {VICTIMS[number % 3], rng.choice(VICTIMS)}:
                if name == "postgres":
                    server.kill(name)
                    server.start(name)
                else:
                    running[name].kill()
                    running[name].wait()
                    running[name] = start_process(name, server, signing)
            seen = len(reader.seen)
            wait_for(lambda seen=seen: reader.trouble or len(reader.seen) > seen, 60)
        for writer in writers:
            writer.stopping.set()
            writer.join()
        acknowledged = {uid for writer in writers for uid in writer.acknowledged}
        committed = server.rows.one("SELECT count(*) FROM audit_event")
        wait_for(lambda: reader.trouble or reader.seen[-1].size == committed, 60)
        stored = {uid for (uid,) in server.rows.all("SELECT uid::text FROM audit_event")}
        assert reader.trouble == []
        assert acknowledged <= stored
        assert len(acknowledged) > 50
        # The sequencer and the signer survived every database outage.
        assert [process.poll() for process in running.values()] == [None, None]
        assert server.rows.one("SELECT count(*) FROM audit_halt") == 0
    finally:
        for thread in (reader, *writers):
            thread.stopping.set()
        for process in running.values():
            process.terminate()
            process.wait()
