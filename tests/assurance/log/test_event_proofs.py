"""On-demand event verification: each check runs independently and reports its result."""

# ruff: noqa: S608 -- the SQL is defined in this file

import shutil

import pytest
from django.db import transaction

from assurance.log.event_verification import (
    DONE,
    ERRORED,
    FAILED,
    SKIPPED,
    WAITING,
    PageVerification,
    verify_event,
    verify_events,
)
from audit.models import Disclosure, Event
from audit.recording.record import record
from audit.tlog.keys import SignatureType, SigningKey
from audit.tlog.notes import Note, Signature
from tests.audit.conftest import SampleActor, SampleEvent, SampleSubject
from tests.audit.sealed_log import SealedLog, tamper
from tests.audit.tampering.forgery import AT_7, ENTRY, FACTS, REHASH, RELEAF, forge_the_whole_tree
from tests.support.audit_log import connected, sequence, write
from tests.support.erasure_events import record_pruned

pytestmark = [pytest.mark.core, pytest.mark.django_db(transaction=True)]


@pytest.fixture
def log(tmp_path, settings):
    sealed = SealedLog(tmp_path, settings)
    sealed.grow(20)
    return sealed


def event_at(index):
    return Event.objects.get(leaf__idx=index)


def check_states(event):
    return {check.name: check.state for check in verify_event(event).checks}


def test_sealed_event_passes_every_check(log):
    verification = verify_event(event_at(7))
    assert verification.state == DONE
    assert {check.name: check.state for check in verification.checks} == {
        "Entry hash": DONE,
        "Displayed fields": DONE,
        "Sequence number": DONE,
        "Log position": DONE,
        "Inclusion proof": DONE,
        "Log signature": DONE,
        "Witnesses": SKIPPED,
        "Personal data": SKIPPED,
    }
    details = " ".join(check.detail for check in verification.checks)
    assert "This is event 8 of 20 in thing/1" in details
    assert "at index 7" in details
    assert "checkpoint of 20 entries is signed by" in details
    assert log.key.verifier.key_id.hex() in details


@pytest.mark.parametrize("index", [0, 1, 18, 19])
def test_event_at_any_tree_position_verifies(log, index):
    assert verify_event(event_at(index)).state == DONE


@pytest.mark.parametrize(
    ("statements", "failed"),
    [
        ([ENTRY], {"Entry hash", "Displayed fields", "Log position", "Inclusion proof"}),
        ([ENTRY, REHASH, FACTS], {"Log position", "Inclusion proof"}),
        ([ENTRY, REHASH, FACTS, RELEAF], {"Inclusion proof"}),
        ([f"UPDATE audit_event SET actor = 'usr_2' WHERE id = {AT_7}"], {"Displayed fields"}),
        (
            [f"UPDATE audit_event SET recorded_at = now() WHERE id = {AT_7}"],
            {"Displayed fields"},
        ),
        (
            [
                "DELETE FROM audit_event WHERE id = (SELECT event_id FROM audit_leaf WHERE idx = 6)",
                "DELETE FROM audit_leaf WHERE idx = 6",
            ],
            {"Sequence number"},
        ),
        (
            [f"UPDATE audit_event SET entry = '\\xff' WHERE id = {AT_7}"],
            {"Entry hash", "Displayed fields", "Log position", "Inclusion proof"},
        ),
    ],
    ids=[
        "entry", "entry and hash", "entry, hash and leaf", "actor", "time", "neighbour", "unreadable",
    ],
)  # fmt: skip
def test_database_tampering_fails_the_expected_checks(log, statements, failed):
    tamper(*statements)
    verification = verify_event(event_at(7))
    assert verification.state == FAILED
    assert {check.name for check in verification.checks if check.state == FAILED} == failed
    assert len(verification.failures) == len(failed)


def test_forged_tree_fails_inclusion_proof(log):
    forge_the_whole_tree()
    assert check_states(event_at(7))["Inclusion proof"] == FAILED


def test_checkpoint_signed_by_unknown_key_is_not_trusted(log):
    other = SigningKey.generate(log.key.name)
    (log.root / "log.vkey").write_text(f"{other.verifier}\n")
    verification = verify_event(event_at(7))
    assert verification.state == FAILED
    assert "not signed by a trusted" in verification.failures[0]


def test_unreadable_witness_policy_is_reported(log, settings):
    settings.WITNESS_POLICY_FILE = str(log.root / "nothing")
    assert "Cannot load the witness policy" in verify_event(event_at(7)).failures[0]


def test_unreadable_tiles_are_an_error(log):
    shutil.rmtree(log.root / "tile")
    verification = verify_event(event_at(7))
    assert verification.state == ERRORED
    assert "Cannot read the published tiles" in verification.failures[0]


def test_unsealed_or_unsigned_event_is_pending(log):
    write("thing/2", 1)
    new = Event.objects.latest("pk")
    assert check_states(new)["Log position"] == WAITING
    sequence()
    assert check_states(new)["Signed checkpoint"] == WAITING
    assert verify_event(new).failures == []


def test_personal_data_is_checked_against_commitments(log, event_names):
    with transaction.atomic():
        receipt = record(
            SampleEvent.NAMED,
            subject=SampleSubject(9),
            by=SampleActor(),
            private={"person": "Dana", "what": "a reason"},
        )
    event = Event.objects.get(pk=receipt.event_id)
    assert check_states(event)["Personal data"] == DONE
    with transaction.atomic():
        Disclosure.objects.filter(pk=event.pk).delete()
        record_pruned()
    erased = verify_event(event).checks[-1]
    assert (erased.state, erased.detail.endswith(" 3 were erased.")) == (DONE, True)


@pytest.fixture
def witness(log, settings):
    key = SigningKey.generate("witness.example/w1", SignatureType.ED25519_COSIGNATURE)
    file = log.root / "policy"
    file.write_text(
        f"log {log.key.verifier}\nwitness w1 {key.verifier} https://witness.example\nquorum w1\n"
    )
    settings.WITNESS_POLICY_FILE = str(file)
    return key


def cosign(log, key, text=None):
    note = Note.parse((log.root / "checkpoint").read_bytes())
    line = Signature(key.name, key.verifier.key_id, key.sign(text or note.text, at=77))
    with connected("signer") as signer:
        signer.execute(
            "INSERT INTO audit_cosignature (checkpoint_id, name, key_id, line, stated_at)"
            " SELECT id, %s, %s, %s, to_timestamp(77) FROM audit_checkpoint",
            [key.name, key.verifier.key_id.hex(), str(line)],
        )


def test_witness_cosignatures_are_verified(log, witness):
    assert check_states(event_at(7))["Witnesses"] == WAITING
    cosign(log, witness)
    [witness_check] = [
        check for check in verify_event(event_at(7)).checks if check.name == "Witnesses"
    ]
    assert witness_check.state == DONE
    key = witness.verifier.key_id.hex()
    assert f"witness.example/w1 (key {key}) at 1970-01-01 00:01:17 UTC" in witness_check.detail


def test_cosignature_of_another_checkpoint_fails(log, witness):
    cosign(log, witness, str(log.signed(log.leaves[:5]).text))
    assert verify_event(event_at(7)).state == FAILED


def test_query_count_is_same_for_one_event_and_a_page(log, django_assert_num_queries):
    one, all_events = [event_at(3)], list(Event.objects.order_by("pk"))
    with django_assert_num_queries(8):
        verify_events(one)
    with django_assert_num_queries(8):
        page = PageVerification(verify_events(all_events))
    assert (page.tone, page.wrong) == ("good", [])
    assert page.title == "All events on this page are verified"
    assert [check.name for check in page.checkpoint_steps] == ["Log signature", "Witnesses"]


def test_page_verification_lists_failed_events(log):
    tamper(ENTRY)
    page = PageVerification(verify_events(list(Event.objects.order_by("pk"))))
    assert (page.tone, [one.event.pk for one in page.wrong]) == ("bad", [event_at(7).pk])
    assert page.title == "1 of 20 events failed verification"
