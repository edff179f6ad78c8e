"""Shared audit fixtures: test event types, connections as other roles, and a signed log."""

from contextlib import contextmanager

import psycopg
import pytest
from django.db import connections

from audit.recording.event_types import EventName
from audit.tlog.merkle import MerkleFrontier
from tests.support.trigger_bypass import disable_triggers


class SampleEvent(EventName):
    """Event types used only in tests."""

    PLAIN = "tests.plain", "{actor} did it."
    NAMED = "tests.named", "{actor} named {person} for {what} in {object} of {project}."


class SampleSubject:
    """An audit subject that is not a Django model."""

    def __init__(self, number=1, project="payments"):
        self.audit_stream = f"thing/{number}"
        self.audit_object = {"type": "thing", "id": number, "label": f"thing {number}"}
        self.audit_project = project


class SampleActor:
    """An actor that is not a Django model."""

    pseudonym = "usr_5ab1e"
    kind = "person"
    display_name = "Priya Raman"


@pytest.fixture
def event_names():
    """Register the test event types."""
    from tests.support.plugins import add_event_types  # noqa: PLC0415 -- needs Django

    with add_event_types(f"from {__name__} import SampleEvent"):
        yield


@contextmanager
def connected_as(user):
    """Connect Django to the test database as another role, in a transaction that is rolled back."""
    original = connections["default"]
    connections["default"] = other = original.copy()
    other.settings_dict = original.settings_dict | {"USER": user}
    other.set_autocommit(False)
    try:
        yield other
    finally:
        other.rollback()
        other.close()
        connections["default"] = original


# A sequenced and signed log


@pytest.fixture
def signing(tmp_path, transactional_db):
    """A signer that writes to the test's temporary directory."""
    from tests.support.audit_log import SignerFixture  # noqa: PLC0415 -- needs Django

    return SignerFixture(tmp_path)


@pytest.fixture
def run_as_superuser(transactional_db):
    """Return a function that runs SQL as a superuser with the audit triggers disabled."""
    from tests.support.audit_log import url  # noqa: PLC0415 -- needs Django

    def run(*statements):
        tables = "audit_event", "audit_leaf", "audit_tree", "audit_checkpoint", "audit_stream"
        with psycopg.connect(url("postgres")) as connection, disable_triggers(connection, *tables):
            for statement in statements:
                connection.execute(statement)

    return run


TRUNCATE_LOG = (
    "DELETE FROM audit_leaf WHERE idx >= {}",
    "DELETE FROM audit_event WHERE id NOT IN (SELECT event_id FROM audit_leaf)",
    "UPDATE audit_stream SET last_seq = (SELECT coalesce(max(stream_seq), 0) FROM audit_event)",
    "DELETE FROM audit_checkpoint",
    "DELETE FROM audit_halt",
)
SET_TREE = "UPDATE audit_tree SET size = {}, frontier = '{}'::bytea[], root = '\\x{}'"


@pytest.fixture
def signed(signing):
    """Twenty entries, signed and published."""
    from tests.support.audit_log import sequence, write  # noqa: PLC0415 -- needs Django

    write(times=20)
    sequence()
    signing.sign()
    return signing


@pytest.fixture
def restored(signed, run_as_superuser):
    """Return a function that simulates restoring the database to a smaller tree size."""

    from tests.support.audit_log import rows  # noqa: PLC0415 -- needs Django

    def to(size):
        leaves = rows("SELECT leaf_hash FROM audit_leaf WHERE idx < %s ORDER BY idx", size)
        frontier = MerkleFrontier()
        frontier.extend(leaf for (leaf,) in leaves)
        run_as_superuser(
            *(statement.format(size) for statement in TRUNCATE_LOG),
            SET_TREE.format(size, pg_array(frontier.hashes), frontier.root().hex()),
        )

    return to


def pg_array(hashes):
    return "{" + ",".join(f'"\\\\x{digest.hex()}"' for digest in hashes) + "}"
