"""The exact bytes that `record()` writes, and the input that it rejects."""

import base64
import hashlib
import json
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from uuid import UUID

import pytest
import rfc8785
from django.db import connection, transaction
from django.db.transaction import TransactionManagementError

from audit.entries.timestamps import format_utc
from audit.errors import InvalidAuditEvent
from audit.models import Disclosure, Event, Pending, Stream
from audit.privacy.disclosures import DISCLOSURES_SQL, decrypt_disclosure_rows
from audit.recording.origin import RequestOrigin, use_request_origin
from audit.recording.record import MAX_BODY_BYTES, MAX_FREE_TEXT_LENGTH, compute_commitment, record
from tests.audit.conftest import SampleActor, SampleEvent, SampleSubject

pytestmark = pytest.mark.core

SPECIAL_CHARACTERS = (
    'quotes " and \\ slash / tab \t line \n bell \x07 del \x7f é 🚀 \u2028 </script>'
)


def write(subject=None, **data):
    return record(SampleEvent.PLAIN, subject=subject or SampleSubject(), by=SampleActor(), **data)


def decrypted_disclosures():
    with connection.cursor() as cursor:
        cursor.execute(DISCLOSURES_SQL, {"ids": list(Event.objects.values_list("pk", flat=True))})
        return list(decrypt_disclosure_rows(cursor.fetchall()).values())


@pytest.mark.django_db
def test_entry_is_canonical_json_of_its_parts():
    facts = {
        "z": 1,
        "a": [True, None, -7, {"b": SPECIAL_CHARACTERS, "A": ""}],
        "text": SPECIAL_CHARACTERS,
    }
    with use_request_origin(RequestOrigin("api", "req-1")):
        receipt = write(**facts)
    event = Event.objects.get()
    body = {
        "type": "tests.plain",
        "outcome": "success",
        "actor": {"id": "usr_5ab1e", "kind": "person"},
        "object": {"type": "thing", "id": 1, "label": "thing 1"},
        "project": "payments",
        "data": facts,
        "private": json.loads(bytes(event.entry))["body"]["private"],
        "source": {"channel": "api", "request": "req-1"},
    }
    envelope = {
        "at": format_utc(receipt.recorded_at),
        "body": body,
        "db": "gatehouse_app",
        "id": str(receipt.uid),
        "s": "thing/1",
        "seq": 1,
        "v": 1,
    }
    assert bytes(event.entry) == rfc8785.dumps(envelope)
    assert event.facts == body
    assert event.body is None


@pytest.mark.django_db
def test_leaf_hash_follows_rfc_6962():
    receipt = write()
    event = Event.objects.get()
    expected = hashlib.sha256(b"\x00" + bytes(event.entry)).digest()
    assert bytes(event.leaf_hash) == receipt.leaf_hash == expected


@pytest.mark.django_db
def test_receipt_matches_stored_event():
    receipt = write()
    event = Event.objects.get()
    assert (event.pk, event.uid) == (receipt.event_id, receipt.uid)
    assert isinstance(receipt.uid, UUID)
    assert (
        (event.stream, event.stream_seq) == (receipt.stream, receipt.stream_seq) == ("thing/1", 1)
    )
    assert event.recorded_at == receipt.recorded_at
    assert (event.type, event.actor, event.project) == ("tests.plain", "usr_5ab1e", "payments")
    assert list(Pending.objects.values_list("event_id", flat=True)) == [event.pk]


@pytest.mark.django_db
def test_timestamps_always_have_six_fractional_digits():
    for _ in range(30):
        write()
    timestamps = [json.loads(bytes(event.entry))["at"] for event in Event.objects.order_by("pk")]
    assert all(re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z", at) for at in timestamps)
    assert timestamps == sorted(timestamps)
    assert len(set(timestamps)) > 1  # each event has its own timestamp, even within one transaction
    assert format_utc(datetime(2026, 11, 20, 12, tzinfo=UTC)) == "2026-11-20T12:00:00.000000Z"


@pytest.mark.django_db
def test_each_stream_is_numbered_independently():
    for number in (1, 2, 1, 1, 2):
        write(SampleSubject(number))
    numbers = Event.objects.order_by("pk").values_list("stream", "stream_seq")
    assert list(numbers) == [
        ("thing/1", 1), ("thing/2", 1), ("thing/1", 2), ("thing/1", 3), ("thing/2", 2),
    ]  # fmt: skip


@pytest.mark.django_db(transaction=True)
def test_concurrent_writers_get_contiguous_numbers_in_time_order():
    def work(_):
        try:
            for _ in range(12):
                with transaction.atomic():
                    write()
                with transaction.atomic():  # a rollback leaves no gap
                    write()
                    transaction.set_rollback(True)
        finally:
            connection.close()

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(work, range(8)))
    events = list(Event.objects.for_stream("thing/1"))
    assert [event.stream_seq for event in events] == list(range(1, 97))
    assert [event.recorded_at for event in events] == sorted(e.recorded_at for e in events)
    assert Stream.objects.get().last_seq == 96
    assert Pending.objects.count() == 96


@pytest.mark.django_db(transaction=True)
def test_recording_outside_transaction_fails():
    with pytest.raises(RuntimeError, match="share the transaction"):
        write()
    assert not Event.objects.exists()


@pytest.mark.django_db(transaction=True)
def test_event_is_rolled_back_with_transaction():
    with transaction.atomic():
        write()
        transaction.set_rollback(True)
    assert not Event.objects.exists()
    assert not Disclosure.objects.exists()
    assert not Pending.objects.exists()


@pytest.mark.django_db
@pytest.mark.parametrize(
    ("data", "error"),
    [
        ({"share": 0.5}, TypeError),
        ({"deep": [{"share": 1.0}]}, TypeError),
        ({"when": datetime(2026, 1, 1, tzinfo=UTC)}, TypeError),
        ({"what": ...}, TypeError),
        ({"numbers": {1: "one"}}, TypeError),
        ({"prénom": "x"}, InvalidAuditEvent),
        ({"deep": [{"clé": "x"}]}, InvalidAuditEvent),
        ({"large": 2**53}, InvalidAuditEvent),
        ({"large": -(2**53)}, InvalidAuditEvent),
        ({"nul": "a\x00b"}, InvalidAuditEvent),
        ({"half": "\ud83d"}, InvalidAuditEvent),
    ],
    ids=str,
)
def test_data_without_canonical_form_is_rejected(data, error):
    with pytest.raises(error):
        write(**data)
    assert not Event.objects.exists()


@pytest.mark.django_db
def test_largest_safe_integers_are_recorded():
    write(most=2**53 - 1, least=-(2**53 - 1), none=0)
    assert Event.objects.get().facts["data"] == {
        "most": 2**53 - 1,
        "least": -(2**53 - 1),
        "none": 0,
    }


@pytest.mark.django_db
def test_body_size_limit_is_exact():
    write(SampleSubject("x" * 60), filler="")
    first = Event.objects.get()
    overhead = len(json.dumps(first.facts, separators=(",", ":"), ensure_ascii=False).encode())
    write(SampleSubject("x" * 60), filler="a" * (MAX_BODY_BYTES - overhead))
    assert len(bytes(Event.objects.latest("pk").entry)) <= 65_535
    with pytest.raises(InvalidAuditEvent) as raised:
        write(SampleSubject("x" * 60), filler="a" * (MAX_BODY_BYTES - overhead + 1))
    assert f"{MAX_BODY_BYTES + 1} bytes" in raised.value.message
    assert Event.objects.count() == 2


@pytest.mark.django_db
def test_entry_contains_no_names_or_free_text():
    with use_request_origin(RequestOrigin("page", "req-2", "203.0.113.7")):
        record(
            SampleEvent.NAMED,
            subject=SampleSubject(),
            by=SampleActor(),
            private={"person": "Tom Becker", "comment": "He left us."},
            what="nothing",
        )
    entry = bytes(Event.objects.get().entry).decode()
    facts = json.dumps(Event.objects.get().facts)
    for secret in ("Priya", "Raman", "Tom", "Becker", "left us", "203.0.113.7"):
        assert secret not in entry
        assert secret not in facts


@pytest.mark.django_db
def test_disclosed_values_match_commitments():
    private = {"person": "Inês Duarte", "comment": SPECIAL_CHARACTERS}
    with use_request_origin(RequestOrigin("page", "req-3", "2001:db8::7")):
        record(
            SampleEvent.NAMED, subject=SampleSubject(), by=SampleActor(), private=private, what="it"
        )
    committed = json.loads(bytes(Event.objects.get().entry))["body"]["private"]
    [disclosed] = decrypted_disclosures()
    assert {field: value for field, (_, value) in disclosed.items()} == {
        **private,
        "actor": "Priya Raman",
        "address": "2001:db8::7",
    }
    for field, (salt, value) in disclosed.items():
        assert compute_commitment(field, value, base64.b64decode(salt)) == committed[field]
        digest = hashlib.sha256(base64.b64decode(salt) + f"{field}\x00{value}".encode()).digest()
        assert base64.urlsafe_b64encode(digest).decode().rstrip("=") == committed[field]
    assert compute_commitment("person", "Tom", b"1" * 32) != compute_commitment(
        "person", "Tom", b"2" * 32
    )
    assert compute_commitment("person", "Tom", b"1" * 32) != compute_commitment(
        "actor", "Tom", b"1" * 32
    )


@pytest.mark.django_db
def test_each_value_has_unique_salt():
    record(
        SampleEvent.PLAIN,
        subject=SampleSubject(),
        by=SampleActor(),
        private={"a": "same", "b": "same"},
    )
    record(
        SampleEvent.PLAIN,
        subject=SampleSubject(),
        by=SampleActor(),
        private={"a": "same", "b": "same"},
    )
    salts = [salt for values in decrypted_disclosures() for salt, _ in values.values()]
    assert len(set(salts)) == len(salts) == 6
    assert all(len(base64.b64decode(salt)) == 32 for salt in salts)


@pytest.mark.django_db
def test_invalid_private_text_is_sanitized_and_still_verifies():
    typed = {"nul": "a\x00b", "half": "x\ud83dy", "long": "é" * (MAX_FREE_TEXT_LENGTH + 5)}
    record(SampleEvent.PLAIN, subject=SampleSubject(), by=SampleActor(), private=typed)
    [stored] = decrypted_disclosures()
    assert (stored["nul"][1], stored["half"][1]) == ("ab", "x?y")
    assert stored["long"][1] == "é" * MAX_FREE_TEXT_LENGTH
    committed = Event.objects.get().facts["private"]
    assert all(
        compute_commitment(f, v, base64.b64decode(s)) == committed[f]
        for f, (s, v) in stored.items()
    )


@pytest.mark.django_db
def test_events_cannot_be_saved_or_deleted_through_model():
    write()
    event = Event.objects.get()
    with pytest.raises(TypeError, match="written by"):
        event.save()
    with pytest.raises(TypeError, match="cannot be deleted"):
        event.delete()


@pytest.mark.django_db
def test_insert_is_prepared_once_per_connection():
    write()
    write()
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT count(*) FROM pg_prepared_statements WHERE statement LIKE '%INSERT INTO audit_event%'"
        )
        assert cursor.fetchone() == (1,)


@pytest.mark.django_db
def test_recording_fails_in_transaction_marked_for_rollback():
    with transaction.atomic():
        transaction.set_rollback(True)
        with pytest.raises(TransactionManagementError):
            write()
