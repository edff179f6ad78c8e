"""An entry that parsers could read differently is stored but never added to the tree."""

import json
from io import StringIO

import orjson
import pytest
from django.core.management import CommandError, call_command
from hypothesis import given
from hypothesis import strategies as st

from assurance.log.event_verification import verify_event
from audit.actions.resolve_rejected import resolve_rejected_entries
from audit.doctor.contents import check_queue
from audit.integrity.alerts import get_open_integrity_alerts
from audit.integrity.monitoring import check_log_health
from audit.integrity.verification import verify_log
from audit.models import Event, Leaf, RefusedEntry, Tree
from audit.sequencer.batch import sequence_batch
from audit.sequencer.validation import MAX_NESTING_DEPTH, find_entry_error, has_plain_numbers
from audit.status.event_status import EventNotSealed, build_inclusion_proof
from audit.verify import gatehouse_verify as verifier
from common.canonical import canonical_event_bytes
from tests import factories as make
from tests.audit.sealed_log import tamper
from tests.support.audit_log import connected, sequence, write

ACTOR = '"actor":{"id":"usr_1"}'
AMBIGUOUS = {
    "duplicate key": f'{{{ACTOR},"type":"tests.plain","type":"tests.other"}}',
    "duplicate key further in": f'{{{ACTOR},"data":{{"a":1,"a":2}},"type":"t"}}',
    "duplicate key in two spellings": f'{{{ACTOR},"data":{{"a":1,"\\u0061":2}},"type":"t"}}',
    "is in another order": f'{{"type":"t",{ACTOR}}}',
    "is in another order further in": f'{{{ACTOR},"data":{{"b":1,"a":2}},"type":"t"}}',
    "has whitespace": f'{{{ACTOR}, "type":"t"}}',
    "has a line break at its end": f'{{{ACTOR},"type":"t"}}\n',
    "escapes what needs no escape": f'{{{ACTOR},"type":"\\u0074"}}',
    "escapes a slash": f'{{{ACTOR},"data":{{"a":"\\/"}},"type":"t"}}',
    "escapes in capitals": f'{{{ACTOR},"data":{{"a":"\\u001F"}},"type":"t"}}',
    "has a fraction": f'{{{ACTOR},"data":{{"a":1.5}},"type":"t"}}',
    "has a fraction of nothing": f'{{{ACTOR},"data":{{"a":[1.0]}},"type":"t"}}',
    "has a fraction below nothing": f'{{{ACTOR},"data":{{"a":-1.5}},"type":"t"}}',
    "has a fraction in a list": f'{{{ACTOR},"data":{{"a":[1,-2.5]}},"type":"t"}}',
    "has an exponent": f'{{{ACTOR},"data":{{"a":1e2}},"type":"t"}}',
    "has a minus and nothing": f'{{{ACTOR},"data":{{"a":-0}},"type":"t"}}',
    "has more digits than readers keep": f'{{{ACTOR},"data":{{"a":9007199254740993}},"type":"t"}}',
    "has too many digits in a list": f'{{{ACTOR},"data":{{"a":[1,-9007199254740993]}},"type":"t"}}',
    "has very many digits": f'{{{ACTOR},"data":{{"a":{"9" * 400}}},"type":"t"}}',
    "has a key that is not ASCII": f'{{{ACTOR},"data":{{"é":1}},"type":"t"}}',
    "is nested too deeply": f'{{{ACTOR},"data":{{"a":{"[" * 900}{"]" * 900}}},"type":"t"}}',
    "has a number for its type": f'{{{ACTOR},"type":7}}',
    "has a number for its actor": '{"actor":{"id":7},"type":"t"}',
    "has a list for its data": f'{{{ACTOR},"data":[1],"type":"t"}}',
    "has an object for its project": f'{{{ACTOR},"project":{{}},"type":"t"}}',
}
HARMLESS = {
    "letters of the world": {"text": "Ωλ 漢字 é\u2028\u2029"},
    "a letter beyond the first plane": {"text": "🚀"},
    "control characters": {"text": '\x01\x1f\x7f\b\f\n\r\t"\\/'},
    "what looks like a number": {"text": "a:1.5 ,2e3 [7.0 1234567890123456789"},
    "the largest number": {"n": 2**53 - 1, "m": -(2**53 - 1)},
    "nothing at all": {"n": None, "yes": True, "no": False, "empty": [], "none": {}},
    "many lists": {"all": [[number] for number in range(100)]},
}


def insert_event(body, stream="thing/9"):
    with connected("app") as app:
        app.execute("INSERT INTO audit_event (stream, body) VALUES (%s, %s)", [stream, body])


def findings():
    return " ".join(verify_log(with_files=False).findings)


def check_alerts():
    check_log_health()
    return {alert.kind: alert.sentence for alert in get_open_integrity_alerts()}


@pytest.mark.django_db(transaction=True)
def test_ambiguous_entries_are_rejected():
    for trap, body in AMBIGUOUS.items():
        insert_event(body, trap)
    write("thing/1")
    sequence()
    rejected = {item.event.stream: item for item in RefusedEntry.objects.all()}
    assert set(rejected) == set(AMBIGUOUS)
    for item in rejected.values():
        assert find_entry_error(bytes(item.event.entry)) == item.reason
    assert [leaf.event.stream for leaf in Leaf.objects.all()] == ["thing/1"]
    first = rejected["duplicate key"]
    assert f"without going through Gatehouse. Event {first.pk}" in check_alerts()["refused"]
    assert f"Event {first.pk} (duplicate key #1, recorded by gatehouse_app" in findings()
    assert check_queue().ok
    with pytest.raises(EventNotSealed, match="the log rejected it"):
        build_inclusion_proof(first.event)
    proven = verify_event(first.event)
    assert proven.state == "failed"
    assert "The sequencer rejected this event." in " ".join(proven.failures)


@pytest.mark.django_db(transaction=True)
def test_unusual_but_valid_entries_are_sequenced():
    for data in HARMLESS.values():
        insert_event(
            canonical_event_bytes({"actor": {"id": "usr_1"}, "data": data, "type": "t"}).decode()
        )
    assert sequence() == len(HARMLESS)
    assert not RefusedEntry.objects.exists()
    assert Leaf.objects.count() == len(HARMLESS)
    for event in Event.objects.all():
        assert verifier.parse_entry(bytes(event.entry))["id"] == str(event.uid)


def test_digests_ids_and_timestamps_are_not_mistaken_for_numbers():
    data = {
        "digest": "sha256:12e4" + "0" * 60,
        "image": "registry.example.com:5000/part:1.27.0",
        "request": "1234e678-12e4-4e12-81e2-000000000000",
        "at": "2026-03-03T14:05:00.123456Z",
        "number": 12,
        "numbers": [1, -2],
    }
    body = {"actor": {"id": "usr_1"}, "data": data, "type": "t"}
    assert has_plain_numbers(canonical_event_bytes({"at": data["at"], "body": body, "v": 1}))


@pytest.mark.django_db(transaction=True)
@pytest.mark.parametrize(
    "stream", ["", "x" * 201, "x" * 30_000, "thing/é", "thing/\n1", 'thing/"1', "thing/\\1", "\x7f"],
    ids=["none", "long", "endless", "accent", "line", "quote", "backslash", "control"],
)  # fmt: skip
def test_invalid_stream_name_is_rejected(log, stream):
    insert_event(f'{{{ACTOR},"type":"t"}}', stream)
    write("x" * 200)
    log.seal()
    assert "The stream name must have" in RefusedEntry.objects.get().reason
    report = verifier.verify(
        str(log.root), verifier.TrustRoots([verifier.Key.parse(str(log.key.verifier))])
    )
    assert report.status(strict=False) == verifier.VERIFIED, report.findings


texts = st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\x00"), max_size=20)
numbers = st.integers(-(2**54), 2**54) | st.floats(allow_nan=False, allow_infinity=False)
anything = st.recursive(
    texts | numbers | st.none() | st.booleans(),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(texts, inner, max_size=4),
    max_leaves=10,
)


@given(data=st.dictionaries(texts, anything, max_size=4), how=st.integers(0, 5))
@pytest.mark.slow
def test_verifier_parses_every_entry_that_sequencer_accepts(data, how):
    body = {"actor": {"id": "usr_1"}, "data": data, "type": "t"}
    content = {
        "at": "2026-03-03T14:05:00.000000Z",
        "body": body,
        "db": "x",
        "id": "1",
        "s": "a/1",
        "seq": 1,
        "v": 1,
    }
    options = {"sort_keys": how % 2 == 0, "ensure_ascii": how // 2 == 1}
    if how < 4:
        options["separators"] = (",", ":")
    entry = json.dumps(content, **options).encode()
    if find_entry_error(entry) is None:
        assert verifier.parse_entry(entry) == content
        assert orjson.loads(entry) == content
    try:
        is_canonical = canonical_event_bytes(content) == entry
    except TypeError, ValueError:
        is_canonical = False
    assert (find_entry_error(entry) is None) == is_canonical


def test_nesting_depth_is_limited():
    def nested(levels):
        body = f'{{{ACTOR},"data":{{"a":{"[" * levels}{"]" * levels}}},"type":"t"}}'
        return (
            f'{{"at":"2026-03-03T14:05:00.000000Z","body":{body},"db":"x","id":"1","s":"a/1","seq":1,"v":1}}'
        ).encode()

    assert find_entry_error(nested(MAX_NESTING_DEPTH - 3)) is None
    assert f"more than {MAX_NESTING_DEPTH} levels" in find_entry_error(
        nested(MAX_NESTING_DEPTH - 2)
    )


@pytest.mark.django_db(transaction=True)
def test_rejected_entries_do_not_block_sequencing():
    for number in range(12):
        insert_event(AMBIGUOUS["duplicate key"])
        write(f"thing/{number}")
    with connected("sequencer") as connection:
        assert [sequence_batch(connection, 5) for _ in range(6)] == [5, 5, 5, 5, 4, 0]
    assert (RefusedEntry.objects.count(), Leaf.objects.count()) == (12, 12)
    assert Tree.objects.get().size == 12


@pytest.mark.django_db(transaction=True)
def test_alert_stays_open_until_rejected_entries_are_reviewed(log):
    insert_event(AMBIGUOUS["duplicate key"])
    log.seal()
    assert "refused" in check_alerts()
    output = StringIO()
    call_command("refused_entries", stdout=output)
    assert "1 rejected entries need review." in output.getvalue()
    make.person("dana")
    call_command("refused_entries", "--settle", "A stolen password.", "--by", "dana", stdout=output)
    assert "refused" not in check_alerts()
    log.seal()
    assert verify_log().findings == []
    with pytest.raises(CommandError, match="no rejected entries to review"):
        call_command("refused_entries", "--settle", "Again.", "--by", "dana", stdout=output)
    insert_event(AMBIGUOUS["has whitespace"])
    log.seal()
    assert "refused" in check_alerts()


@pytest.mark.django_db(transaction=True)
@pytest.mark.parametrize("up_to", ['"many"', "[1]", "null", "9007199254740991", "1e400", "-1e400"])
def test_forged_review_event_does_not_suppress_alert(log, up_to):
    insert_event(f'{{{ACTOR},"data":{{"up_to":{up_to}}},"type":"audit.refusals_settled"}}')
    insert_event(AMBIGUOUS["duplicate key"])
    log.seal()
    assert "refused" in check_alerts()
    assert "The entry is not canonical JSON" in findings()


@pytest.mark.django_db(transaction=True)
def test_verifier_accepts_gaps_of_reviewed_rejected_entries(log):
    def run_verifier():
        keys = [verifier.Key.parse(str(log.key.verifier))]
        report = verifier.verify(str(log.root), verifier.TrustRoots(keys))
        return report.status(strict=False), " ".join(sentence for *_, sentence in report.findings)

    write("thing/1")
    insert_event(AMBIGUOUS["duplicate key"], "thing/1")
    insert_event(AMBIGUOUS["is in another order"], "thing/1")
    insert_event(AMBIGUOUS["has whitespace"], "x" * 300)
    write("thing/1")
    log.seal()
    status, content = run_verifier()
    assert status == verifier.FAILED
    assert "the stream thing/1 jumps from event 13 to 16" in content
    [receipt] = resolve_rejected_entries("A stolen password.", by=make.person("dana"))
    assert Event.objects.get(pk=receipt.event_id).facts["data"]["refused"] == [
        ["thing/1", 14],
        ["thing/1", 15],
    ]
    log.seal()
    status, content = run_verifier()
    assert status == verifier.VERIFIED, content
    assert "that the log explains: 1." in content


@pytest.mark.django_db(transaction=True)
def test_review_is_split_across_events(log, monkeypatch):
    monkeypatch.setattr("audit.actions.resolve_rejected.MAX_ENTRIES_PER_EVENT", 2)
    for _ in range(5):
        insert_event(AMBIGUOUS["duplicate key"])
    log.seal()
    receipts = resolve_rejected_entries("A stolen password.", by=make.person("dana"))
    output = [Event.objects.get(pk=receipt.event_id).facts["data"] for receipt in receipts]
    assert [item["entries"] for item in output] == [2, 2, 1]
    assert "refused" not in check_alerts()


@pytest.mark.django_db(transaction=True)
def test_sealed_malformed_entry_is_detected(log, monkeypatch):
    insert_event(AMBIGUOUS["duplicate key"])
    monkeypatch.setattr("audit.sequencer.batch._validate_entries", lambda *_: None)
    log.seal()
    assert Leaf.objects.count() == 21
    assert "The entry for leaf 20 is malformed and should have been rejected." in findings()


@pytest.mark.django_db(transaction=True)
def test_wrongly_rejected_entry_is_detected(log):
    write("thing/1")
    tamper(
        "INSERT INTO audit_refusedentry (event_id, reason) SELECT event_id, 'No.' FROM audit_pending",
        "DELETE FROM audit_pending",
    )
    assert "although its entry is valid" in " ".join(verify_log().findings)
