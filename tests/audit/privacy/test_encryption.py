"""Names and free text are encrypted with the key of their data subject only."""

import base64
import json
import logging
from io import StringIO

import pytest
from django.core.management import call_command
from django.db import Error as DatabaseError
from django.db import connection, transaction

from audit.audit_events import PrivacyEvent
from audit.doctor.privacy import check_personal_data
from audit.models import Disclosure, Event, SubjectKey
from audit.privacy import subject_keys
from audit.privacy.disclosures import get_disclosed_values
from audit.privacy.errors import WrongPrivacyKey
from audit.privacy.rewrapping import rewrap_subject_keys
from audit.privacy.wrapping import unwrap_key, uses_current_secret, wrap_key
from audit.recording.data_subjects import PersonalText, personal_name, personal_text
from audit.recording.record import record
from tests.audit.conftest import SampleActor, SampleEvent, SampleSubject
from tests.support.erasure_events import record_erased, record_pruned

pytestmark = [pytest.mark.core, pytest.mark.django_db]


class Tom(SampleActor):
    pseudonym = "usr_70b"
    display_name = "Tom Becker"


def write(**private):
    return record(
        SampleEvent.PLAIN, subject=SampleSubject(), by=SampleActor(), private=private
    ).event_id


def destroy(subject):
    record_erased(subject)
    with connection.cursor() as cursor:
        cursor.execute(
            "UPDATE audit_subjectkey SET wrapped = NULL, destroyed_at = now() WHERE subject = %s",
            [subject],
        )
    subject_keys.evict_subject_keys(subject)


def test_disclosure_row_contains_no_plaintext():
    write(person=personal_name(Tom()), comment="He asked for it.")
    stored = str(Disclosure.objects.get().sealed)
    raw = "".join(
        base64.b64decode(text).decode("latin-1")
        for fields in Disclosure.objects.get().sealed.values()
        for text in fields.values()
    )
    for word in ("Priya", "Tom", "Becker", "asked"):
        assert word not in stored
        assert word not in raw


def test_each_value_is_encrypted_with_its_subjects_key():
    write(
        person=personal_name(Tom()), comment="He asked for it.", known=personal_text(Tom(), "tommy")
    )
    sealed = Disclosure.objects.get().sealed
    assert {owner: set(fields) for owner, fields in sealed.items()} == {
        "usr_5ab1e": {"actor", "comment"},
        "usr_70b": {"person", "known"},
    }


def test_destroying_key_erases_only_that_subjects_values():
    event = write(person=personal_name(Tom()), comment="He asked for it.")
    destroy("usr_70b")
    assert get_disclosed_values([event])[event] == {
        "actor": "Priya Raman",
        "comment": "He asked for it.",
    }


def test_shared_value_is_erased_with_either_subject():
    event = write(person=PersonalText("Tom and Sofia", "usr_70b", "usr_50f1a"))
    assert get_disclosed_values([event])[event]["person"] == "Tom and Sofia"
    destroy("usr_50f1a")
    assert get_disclosed_values([event])[event] == {"actor": "Priya Raman"}


def test_new_values_of_erased_subject_are_not_stored():
    write(person=personal_name(Tom()))
    destroy("usr_70b")
    event = write(person=personal_name(Tom()))
    assert set(get_disclosed_values([event])[event]) == {"actor"}
    assert "person" in Event.objects.get(pk=event).facts["private"]
    assert "usr_70b" not in Disclosure.objects.get(pk=event).sealed


def test_value_moved_to_another_field_is_not_disclosed():
    event = write(person=personal_name(Tom()), comment="He asked for it.")
    row = Disclosure.objects.get(pk=event)
    own_fields = row.sealed["usr_5ab1e"]
    own_fields["actor"], own_fields["comment"] = own_fields["comment"], own_fields["actor"]
    row.delete()
    record_pruned()
    Disclosure.objects.create(event_id=event, sealed=row.sealed)
    assert get_disclosed_values([event])[event] == {"person": "Tom Becker"}


def test_subject_key_is_wrapped_and_bound_to_its_subject():
    write()
    wrapped = bytes(SubjectKey.objects.get().wrapped)
    key = unwrap_key("usr_5ab1e", wrapped)
    assert len(key.raw) == 32
    assert key.raw not in wrapped
    with pytest.raises(WrongPrivacyKey):
        unwrap_key("usr_70b", wrapped)


def test_wrong_privacy_key_fails_reads_and_writes(settings):
    event = write()
    settings.PRIVACY_KEY = "another-secret-0123456789-0123456789-0123"
    subject_keys.evict_subject_keys()
    with pytest.raises(WrongPrivacyKey, match="with the previous key"):
        get_disclosed_values([event])
    with pytest.raises(WrongPrivacyKey), transaction.atomic():
        write()


def test_previous_secret_still_unwraps_keys_after_rotation(settings):
    event = write()
    old = settings.PRIVACY_KEY
    settings.PRIVACY_KEY = f"another-secret-0123456789-0123456789-0123\n{old}\n"
    assert get_disclosed_values([event])[event] == {"actor": "Priya Raman"}
    wrapped = bytes(SubjectKey.objects.get().wrapped)
    assert not uses_current_secret(wrapped)
    assert uses_current_secret(wrap_key("usr_5ab1e", unwrap_key("usr_5ab1e", wrapped)))


def test_rewrapping_makes_previous_secret_unnecessary(settings):
    event = write()
    new = "another-secret-0123456789-0123456789-0123"
    settings.PRIVACY_KEY = f"{new}\n{settings.PRIVACY_KEY}"
    output = StringIO()
    call_command("rewrap_subject_keys", stdout=output)
    assert "Re-encrypted 1 keys" in output.getvalue()
    assert rewrap_subject_keys() == 0
    settings.PRIVACY_KEY = new
    assert get_disclosed_values([event])[event] == {"actor": "Priya Raman"}


def test_doctor_detects_wrong_secret_and_restored_key(settings):
    write()
    assert check_personal_data().ok
    record(
        PrivacyEvent.ERASED,
        subject=SampleSubject(),
        by=SampleActor(),
        subject_id="usr_5ab1e",
        commitments=1,
    )
    finding = check_personal_data()
    assert "a restore brought back the key" in finding.sentence
    destroy("usr_5ab1e")
    assert check_personal_data().ok
    record(SampleEvent.PLAIN, subject=SampleSubject(), by=Tom())
    settings.PRIVACY_KEY = "another-secret-0123456789-0123456789-0123"
    finding = check_personal_data()
    assert not finding.ok
    assert "encrypted with a different PRIVACY_KEY" in finding.sentence


@pytest.mark.parametrize(
    "statement",
    [
        "DELETE FROM audit_subjectkey",
        "TRUNCATE audit_subjectkey",
        "UPDATE audit_subjectkey SET subject = 'usr_x'",
        "UPDATE audit_subjectkey SET made_at = now()",
    ],
)
def test_application_role_cannot_delete_or_rename_key(statement):
    write()
    with pytest.raises(DatabaseError), transaction.atomic(), connection.cursor() as cursor:
        cursor.execute(statement)


def test_destroyed_key_cannot_be_restored():
    write()
    wrapped = bytes(SubjectKey.objects.get().wrapped)
    destroy("usr_5ab1e")
    with (
        pytest.raises(DatabaseError, match="does not come back"),
        transaction.atomic(),
        connection.cursor() as cursor,
    ):
        cursor.execute("UPDATE audit_subjectkey SET wrapped = %s, destroyed_at = NULL", [wrapped])


def test_keys_and_values_are_not_logged(caplog):
    with caplog.at_level(logging.DEBUG):
        event = write(comment="He asked for it.")
        get_disclosed_values([event])
    key = unwrap_key("usr_5ab1e", bytes(SubjectKey.objects.get().wrapped)).raw
    output = caplog.text
    assert key.hex() not in output
    assert base64.b64encode(key).decode() not in output
    assert str(key) not in output
    assert json.dumps("He asked for it.")[1:-1] not in output


@pytest.mark.django_db(transaction=True)
class TestKeyCache:
    def test_second_event_uses_cached_key(self, django_assert_num_queries):
        with transaction.atomic():
            write()
        with transaction.atomic(), django_assert_num_queries(1):
            write()

    def test_rolled_back_key_is_not_cached(self):
        with transaction.atomic():
            write()
            transaction.set_rollback(True)
        assert not SubjectKey.objects.exists()
        with transaction.atomic():
            event = write(comment="said")
        subject_keys.evict_subject_keys()
        assert get_disclosed_values([event])[event] == {"actor": "Priya Raman", "comment": "said"}

    def test_key_rolled_back_to_savepoint_is_not_cached(self):
        with transaction.atomic():
            point = transaction.savepoint_create()
            write()
            transaction.savepoint_rollback(point)
            first = write(comment="first")
            second = write(comment="second")
        with transaction.atomic():
            third = write(comment="third")
        subject_keys.evict_subject_keys()
        output = get_disclosed_values([first, second, third])
        assert [output[event_id]["comment"] for event_id in (first, second, third)] == [
            "first", "second", "third",
        ]  # fmt: skip

    def test_value_written_with_cached_key_after_erasure_is_unreadable(self):
        with transaction.atomic():
            write()
        with transaction.atomic(), connection.cursor() as cursor:
            # Another process destroys the key while this one still has it cached.
            record_erased("usr_5ab1e")
            cursor.execute("UPDATE audit_subjectkey SET wrapped = NULL, destroyed_at = now()")
        with transaction.atomic():
            event = write(comment="too late")
        assert get_disclosed_values([event]) == {}
