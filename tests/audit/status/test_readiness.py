"""/readyz reports why recorded events are not being sequenced."""

import pytest

from audit.status.sequencer_status import get_sequencer_status
from tests.support.audit_log import connected, sequence, write

pytestmark = pytest.mark.django_db(transaction=True)

RECORDED = "UPDATE audit_event SET recorded_at = clock_timestamp() - interval '{} s'"
SEQUENCED = "UPDATE audit_tree SET sequenced_at = clock_timestamp() - interval '{} s'"
WAIT = "Check that the sequencer is running"


@pytest.fixture
def ago(run_as_superuser):
    """Return a function that backdates the pending events and the last sequencing by some seconds."""

    def shift(recorded, sequenced):
        run_as_superuser(RECORDED.format(recorded), SEQUENCED.format(sequenced))

    return shift


def test_empty_log_is_ready():
    assert get_sequencer_status() == "ok"


def test_long_pending_event_fails_readiness(ago):
    write()
    assert get_sequencer_status() == "ok"
    ago(recorded=60, sequenced=60)
    assert WAIT in get_sequencer_status()
    sequence()
    assert get_sequencer_status() == "ok"


def test_draining_backlog_is_ready(ago):
    write(times=3)
    ago(recorded=3600, sequenced=1)
    assert get_sequencer_status() == "ok"


def test_halt_reason_is_reported(client):
    with connected("signer") as signer:
        signer.execute("INSERT INTO audit_halt (said_by, reason) VALUES ('signer', 'It rains.')")
    assert get_sequencer_status() == "It rains."
    response = client.get("/readyz")
    assert response.status_code == 503
    assert response.json()["parts"]["sequencer"] == "It rains."
