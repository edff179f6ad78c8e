"""The latest checkpoint is timestamped once a day, and the timestamp is stored and verified."""

from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.anchors.timestamping import get_checkpoint_to_timestamp, timestamp_checkpoint
from audit.anchors.tokens import InvalidTimestamp
from audit.integrity.alerts import get_open_integrity_alerts
from audit.integrity.models import Alarm
from audit.integrity.verification import verify_log
from audit.models import Anchor, Checkpoint, Event, Tree
from audit.witness import checkpoint_submitter as module
from audit.witness.checkpoint_submitter import CheckpointSubmitter
from common.http.guard import OutboundHostUnavailable
from tests.audit.anchors.timestamp_authority import Authority
from tests.audit.sealed_log import SealedLog, tamper
from tests.support.audit_log import url

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    authority = Authority(tmp_path_factory.mktemp("authority"))
    authority.url = authority.serve()
    yield authority
    authority.stop()


@pytest.fixture
def log(tmp_path, settings, authority):
    settings.TIMESTAMP_URL = authority.url
    settings.TIMESTAMP_ROOTS_FILE = str(authority.roots)
    authority.answers.clear()
    return SealedLog(tmp_path / "log", settings)


def anchor_latest():
    checkpoint = get_checkpoint_to_timestamp(Tree.objects.get())
    return timestamp_checkpoint(checkpoint, signer_url=url("signer")) if checkpoint else None


def test_timestamp_is_stored_and_verified_with_log(log, authority):
    note = log.grow(3)
    stamp = anchor_latest()
    anchor = Anchor.objects.get()
    assert (anchor.checkpoint.size, anchor.kind) == (3, "rfc3161")
    assert "Stamps" in stamp.authority
    assert authority.verifies(bytes(anchor.token), note.text.encode())
    assert Event.objects.filter(type="audit.anchored").exists()
    assert verify_log().findings == []


def test_next_timestamp_is_due_after_a_day_if_log_grew(log):
    assert get_checkpoint_to_timestamp(Tree.objects.get()) is None
    log.grow(3)
    anchor_latest()
    log.grow(3)
    assert get_checkpoint_to_timestamp(Tree.objects.get()) is None
    tamper("UPDATE audit_anchor SET made_at = now() - interval '25 hours'")
    assert get_checkpoint_to_timestamp(Tree.objects.get()).size == 7
    anchor_latest()
    tamper("UPDATE audit_anchor SET made_at = now() - interval '25 hours'")
    assert get_checkpoint_to_timestamp(Tree.objects.get()) is None  # nothing is new


def test_courier_requests_timestamp_automatically(log):
    log.grow(3)
    CheckpointSubmitter(None).run_once()
    CheckpointSubmitter(None).run_once()
    assert Anchor.objects.count() == 1
    assert get_open_integrity_alerts() == []


@pytest.mark.parametrize("answer", [(500, b""), (200, b"no stamp"), (200, b"")], ids=str)
def test_invalid_response_is_not_stored(log, authority, answer):
    log.grow(3)
    authority.answers.append(answer)
    with pytest.raises(InvalidTimestamp):
        anchor_latest()
    assert not Anchor.objects.exists()


def test_courier_backs_off_when_authority_is_unavailable(log, settings):
    settings.TIMESTAMP_URL = "http://127.0.0.1:9/tsr"
    log.grow(3)
    with pytest.raises(OutboundHostUnavailable):
        anchor_latest()
    courier = CheckpointSubmitter(None)
    courier.run_once()
    settings.TIMESTAMP_URL = "http://[broken"
    courier.run_once()  # backing off, so the URL is not read
    assert not Anchor.objects.exists()


def test_failing_authority_raises_alert_until_it_recovers(log, authority):
    log.grow(3)
    authority.answers.append((500, b""))
    CheckpointSubmitter(None).run_once()
    [alert] = get_open_integrity_alerts()
    assert (alert.kind, alert.about) == ("unkept", "time stamps")
    assert "is not returning valid timestamps" in alert.sentence
    CheckpointSubmitter(None).run_once()
    assert get_open_integrity_alerts() == []
    assert Anchor.objects.count() == 1


def test_timestamp_alert_resolves_when_authority_is_unconfigured(log, authority, settings):
    log.grow(3)
    authority.answers.append((500, b""))
    CheckpointSubmitter(None).run_once()
    assert len(get_open_integrity_alerts()) == 1
    settings.TIMESTAMP_URL = ""
    courier = CheckpointSubmitter(None)
    courier.run_once()
    assert get_open_integrity_alerts() == []
    assert Alarm.objects.get().lifted_because == "A timestamp authority is no longer configured."
    with CaptureQueriesContext(connection) as queries:
        courier.run_once()
    assert not queries.captured_queries


def test_timestamp_from_untrusted_authority_is_rejected(log, settings, tmp_path):
    settings.TIMESTAMP_ROOTS_FILE = str(Authority(tmp_path / "other").roots)
    log.grow(3)
    with pytest.raises(InvalidTimestamp):
        anchor_latest()


def test_clock_skew_raises_alert(log, monkeypatch):
    real = module.timezone.now
    log.grow(3)
    monkeypatch.setattr(module.timezone, "now", lambda: real() - timedelta(minutes=10))
    CheckpointSubmitter(None).run_once()
    monkeypatch.undo()
    assert "Times in the audit log may be off" in get_open_integrity_alerts()[0].sentence


def test_verification_detects_timestamp_moved_to_another_checkpoint(log):
    log.grow(3)
    anchor_latest()
    log.grow(3)
    assert Checkpoint.objects.count() == 2
    tamper("UPDATE audit_anchor SET checkpoint_id = (SELECT max(id) FROM audit_checkpoint)")
    assert "Timestamp at size 7:" in " ".join(verify_log().findings)
