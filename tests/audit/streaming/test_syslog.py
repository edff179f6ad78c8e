"""RFC 5424 messages over TLS with octet-counting framing, tested against a local server."""

import json
import re

import pytest

from audit.models import Leaf
from audit.streaming.records import StreamingRecord
from audit.streaming.transports import syslog
from audit.streaming.transports.syslog import build_frame
from audit.tlog.notes import open_checkpoint
from tests.audit.streaming.destinations import indexes, make_destination, send, skip_backoff
from tests.audit.streaming.syslog_server import Authority, LogServer

pytestmark = pytest.mark.django_db(transaction=True)

# RFC 5424, 6: PRI VERSION SP TIMESTAMP SP HOSTNAME SP APP-NAME SP PROCID SP MSGID SP SD SP MSG
MESSAGE = re.compile(
    rb"<(\d{1,3})>1 (\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z) ([!-~]{1,255}) ([!-~]{1,48}) - "
    rb"([!-~]{1,32}) (-|\[meta sequenceId=\"\d+\"\]) (.*)",
    re.DOTALL,
)


@pytest.fixture(scope="module")
def authority():
    return Authority()


@pytest.fixture
def server(tmp_path, authority, secrets):
    server = LogServer(tmp_path / "server", authority)
    authority.write(secrets / "ca.pem")
    yield server
    server.stop()


@pytest.fixture
def syslog_destination(log, admin, server):
    return make_destination(
        admin, kind="syslog", host="127.0.0.1", port=server.port, ca_file="ca.pem"
    )


def received_records(server):
    return [json.loads(MESSAGE.fullmatch(message)[7]) for message in server.messages]


def test_one_message_per_entry_and_checkpoint_last(syslog_destination, server, log):
    log.grow(3)
    send(syslog_destination)
    assert syslog_destination.trouble == ""
    *entries, checkpoint = received_records(server)
    assert indexes(entries) == list(range(Leaf.objects.count()))
    assert open_checkpoint(checkpoint["checkpoint"].encode(), [log.key.verifier])
    header = MESSAGE.fullmatch(server.messages[-2])
    assert header[1] == b"110"  # log audit, informational
    assert header[2].decode() == entries[-1]["entry"]["at"]
    assert (header[3], header[4], header[5]) == (b"localhost", b"gatehouse", b"tests.plain")
    assert header[6] == f'[meta sequenceId="{len(entries)}"]'.encode()


def test_frame_length_is_counted_in_octets():
    line = json.dumps({"text": "Grüße\n✓"}, ensure_ascii=False).encode()
    record = StreamingRecord(
        "id", 2**31, "tests." + "x" * 60 + " é", "2026-01-01T00:00:00.000000Z", "denied", line
    )
    count, _, message = build_frame(record).partition(b" ")
    assert int(count) == len(message)
    parts = MESSAGE.fullmatch(message)
    assert (parts[1], parts[7]) == (b"108", line)  # a warning
    assert len(parts[5]) == 32
    assert parts[6] == b'[meta sequenceId="2"]'


def test_untrusted_server_receives_nothing(syslog_destination, server, log, secrets):
    log.grow(1)
    Authority("Somebody else").write(secrets / "ca.pem")
    send(syslog_destination)
    assert "is not trusted" in syslog_destination.trouble
    (secrets / "ca.pem").unlink()
    send(skip_backoff(syslog_destination))
    assert "Cannot read the file ca.pem" in syslog_destination.trouble
    assert (server.messages, syslog_destination.next_index) == ([], 0)


def test_certificate_for_another_host_is_rejected(log, admin, secrets, tmp_path, authority):
    server = LogServer(tmp_path / "other", authority, address="127.0.0.9")
    authority.write(secrets / "ca.pem")
    destination = make_destination(
        admin, kind="syslog", host="127.0.0.1", port=server.port, ca_file="ca.pem"
    )
    log.grow(1)
    send(destination)
    assert "is not trusted" in destination.trouble
    assert server.messages == []
    server.stop()


def test_client_certificate_authentication(log, admin, secrets, tmp_path, authority):
    server = LogServer(tmp_path / "strict", authority, asks_for_certificate=True)
    authority.write(secrets / "ca.pem")
    fields = {"kind": "syslog", "host": "127.0.0.1", "port": server.port, "ca_file": "ca.pem"}
    without = make_destination(admin, name="without", **fields)
    authority.issue(secrets, "us")
    with_certificate = make_destination(
        admin, name="with-one", certificate_file="us.pem", key_file="us.key", **fields
    )
    log.grow(1)
    assert send(without).next_index == 0
    assert without.failures == 1
    assert server.messages == []
    assert send(with_certificate).trouble == ""
    assert indexes(received_records(server)[:-1]) == list(range(Leaf.objects.count()))
    assert server.clients[-1]["subject"] == ((("commonName", "us"),),)
    server.stop()


def test_cursor_advances_only_after_clean_shutdown(syslog_destination, server, log, monkeypatch):
    monkeypatch.setattr(syslog, "READ_TIMEOUT_SECONDS", 0.5)
    log.grow(2)
    for manners in ("silent", "reset"):
        server.manners = manners
        send(skip_backoff(syslog_destination))
        assert (syslog_destination.next_index, manners) == (0, manners)
        assert "Cannot send records" in syslog_destination.trouble
    server.manners = "close"  # without close_notify, as some servers do
    send(skip_backoff(syslog_destination))
    assert syslog_destination.next_index == Leaf.objects.count()


def test_private_server_requires_allowed_hosts_entry(syslog_destination, server, log, settings):
    settings.OUTGOING_ALLOWED_HOSTS = []
    log.grow(1)
    send(syslog_destination)
    assert "OUTGOING_ALLOWED_HOSTS" in syslog_destination.trouble
    assert server.clients == []
