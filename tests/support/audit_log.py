"""Helpers that write audit events with raw SQL, and run the sequencer and signer in-process."""

import os
from contextlib import contextmanager

import psycopg
from django.db.models import F

from audit.publishing.reader import LogFiles
from audit.sequencer.batch import sequence_batch
from audit.sequencer.start_checks import ensure_origin
from audit.signer.database import connect
from audit.signer.keys import KeyFile
from audit.signer.signing import Signer
from audit.tlog.keys import SigningKey
from audit.tlog.notes import open_checkpoint

ORIGIN = "log.example/gatehouse"
LOG_ORDER = (F("leaf__idx").asc(nulls_last=True), "pk")
"""Oldest first, followed by unsealed events."""
BODY = (
    '{{"actor":{{"id":"usr_1"}},"data":{{"n":{}}},'
    '"object":{{"id":1,"label":"x","type":"x"}},"type":"tests.plain"}}'
)


def url(role):
    """Return the URL of this process's test database for a role or the superuser."""
    app = os.environ["DATABASE_URL"]
    return app.replace("gatehouse_app", f"gatehouse_{role}" if role != "postgres" else role)


@contextmanager
def connected(role, **options):
    with psycopg.connect(url(role), autocommit=True, **options) as connection:
        yield connection


def write(stream="thing/1", times=1, role="app"):
    """Commit events in a single transaction."""
    with connected(role) as connection, connection.transaction():
        for number in range(times):
            insert(connection, stream, number)


def insert(connection, stream, number=0):
    statement = "INSERT INTO audit_event (stream, body) VALUES (%s, %s)"
    connection.execute(statement, [stream, BODY.format(number)])


def sequence(limit=5000):
    """Add all committed events to the Merkle tree and return their number."""
    with connected("sequencer") as connection:
        ensure_origin(connection, ORIGIN)
        total = 0
        while count := sequence_batch(connection, limit):
            total += count
        return total


def rows(statement, *values, role="postgres"):
    with connected(role) as connection:
        cursor = connection.execute(statement, values or None)
        return cursor.fetchall() if cursor.description is not None else []


class SignerFixture:
    """A signer whose key, state file and log are in a temporary directory."""

    def __init__(self, home, *extra_keys):
        self.home, self.root = home, home / "log"
        self.state_file, self.key_file = home / "state.json", home / "signer.key"
        self.key = SigningKey.generate(ORIGIN)
        self.use(self.key, *extra_keys)
        self.signer = self.again()

    def use(self, *keys):
        self.key_file.write_text("".join(f"{key.encoded}\n" for key in keys))

    def again(self, **options):
        """Return a newly started signer."""
        self.signer = Signer(self.root, self.state_file, KeyFile(self.key_file), **options)
        return self.signer

    def sign(self):
        """Sign the current tree and return whether it had grown."""
        with connect(url("signer")) as connection:
            return self.signer.step(connection)

    @property
    def files(self):
        return LogFiles(self.root)

    @property
    def checkpoint(self):
        return open_checkpoint(self.files.checkpoint(), [self.key.verifier])[0]

    @property
    def environment(self):
        """The environment variables for a signer process."""
        return {
            "LOG_ROOT": str(self.root),
            "SIGNER_STATE_FILE": str(self.state_file),
            "SIGNER_KEY_FILE": str(self.key_file),
            "LOG_ORIGIN": ORIGIN,
        }
