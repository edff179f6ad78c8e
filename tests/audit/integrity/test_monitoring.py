"""Log monitoring raises an alert for delays and missing heartbeats, and resolves it on recovery."""

from datetime import timedelta

import pytest
import redis
from django.conf import settings
from django.utils import timezone

from assurance.tasks import verification as verifying
from audit.integrity import monitoring as watching
from audit.integrity.alerts import get_open_integrity_alerts
from audit.integrity.models import VerificationRun
from audit.integrity.monitoring import check_log_health
from audit.models import Event, Halt
from audit.tasks.maintenance import heartbeat
from tests.audit.sealed_log import SealedLog, tamper
from tests.support.audit_log import ORIGIN, connected, rows, sequence, write
from tests.support.worker import empty_queues

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.fixture
def log(tmp_path, settings):
    settings.WITNESS_POLICY_FILE = ""
    return SealedLog(tmp_path / "log", settings)


def check_alerts():
    check_log_health()
    return {alert.kind: alert.sentence for alert in get_open_integrity_alerts()}


def test_healthy_log_raises_no_alert(log):
    assert check_alerts() == {}
    log.grow(5)
    assert check_alerts() == {}


def test_sealing_delay_raises_alert(log, monkeypatch):
    write("thing/1")
    assert check_alerts() == {}
    monkeypatch.setattr(watching, "MAX_SEALING_DELAY", timedelta(0))
    assert "Check that the sequencer is running" in check_alerts()["sealing"]
    monkeypatch.undo()
    log.seal()
    assert check_alerts() == {}


def test_signing_delay_raises_alert(log, monkeypatch):
    log.grow(3)
    write("thing/1", 2)
    sequence()
    assert check_alerts() == {}
    monkeypatch.setattr(watching, "MAX_SIGNING_DELAY", timedelta(0))
    assert "Only 3 of 5 entries are signed" in check_alerts()["sealing"]


def test_stalled_signer_raises_alert_while_events_keep_arriving(log):
    log.grow(3)
    write("thing/1", 2)
    sequence()
    tamper("UPDATE audit_event SET recorded_at = now() - interval '3 minutes'")
    write("thing/1")
    sequence()
    assert "Only 3 of 6 entries are signed" in check_alerts()["sealing"]
    log.seal()
    assert check_alerts() == {}


def test_halt_alert_includes_reason(log):
    with connected("signer") as signer:
        signer.execute("INSERT INTO audit_halt (said_by, reason) VALUES ('signer', 'It shrank.')")
    assert "It shrank." in check_alerts()["sealing"]
    assert Halt.objects.count() == 1


def test_missing_heartbeat_raises_alert_until_next_heartbeat(log):
    heartbeat()
    tamper("UPDATE audit_event SET recorded_at = now() - interval '3 hours'")
    assert "including the hourly heartbeat" in check_alerts()["silence"]
    heartbeat()
    assert "silence" not in check_alerts()


def test_heartbeat_records_event(log):
    heartbeat()
    [event] = Event.objects.all()
    assert (event.type, event.stream) == ("audit.heartbeat", "audit-log/1")


def test_unverified_log_raises_alert_after_first_night(log):
    log.grow(1)
    assert check_alerts() == {}
    tamper("UPDATE audit_checkpoint SET signed_at = now() - interval '40 hours'")
    assert "has not been verified since" in check_alerts()["unverified"]
    VerificationRun.objects.create(
        origin=ORIGIN, started_at=timezone.now(), ok=True, size=1, root="", checkpoints=0
    )
    assert "unverified" not in check_alerts()


def test_overdue_verification_is_enqueued_once(log):
    log.grow(1)
    empty_queues()
    verifying.watch()
    verifying.watch()
    with redis.Redis.from_url(settings.CELERY_BROKER_URL) as broker:
        assert broker.llen("default") == 1
    empty_queues()


def test_missing_cosignatures_raise_alert_when_policy_requires_them(
    log, settings, tmp_path, monkeypatch, witness_policy_of
):
    log.grow(3)
    monkeypatch.setattr(watching, "MAX_WITNESS_DELAY", timedelta(0))
    assert check_alerts() == {}
    settings.WITNESS_POLICY_FILE = witness_policy_of(log)
    assert "0 of 3 entries are witnessed" in check_alerts()["unwitnessed"]
    with connected("signer") as signer:
        [[checkpoint]] = rows("SELECT id FROM audit_checkpoint")
        signer.execute("INSERT INTO audit_quorum (checkpoint_id) VALUES (%s)", [checkpoint])
    assert "unwitnessed" not in check_alerts()


def test_unreadable_witness_policy_raises_alert(log, settings, tmp_path):
    settings.WITNESS_POLICY_FILE = str(tmp_path / "missing")
    assert "witness policy" in check_alerts()["unwitnessed"]
