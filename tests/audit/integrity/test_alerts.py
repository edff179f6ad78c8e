"""An integrity alert is raised once, recorded, and stays open until it is resolved."""

import pytest
from django.db import DatabaseError, connection, transaction
from django.utils import timezone

from audit.integrity.alerts import (
    get_open_integrity_alerts,
    raise_integrity_alert,
    resolve_integrity_alert,
)
from audit.integrity.models import Alarm, IntegrityAlertKind, VerificationRun
from audit.models import Event

pytestmark = pytest.mark.django_db


def events():
    return list(Event.objects.order_by("pk").values_list("type", "facts__outcome"))


def test_raising_alert_records_event():
    raise_integrity_alert(IntegrityAlertKind.WITNESS, "It holds more.", about="w1")
    assert events() == [("audit.alarm_raised", "failure")]
    assert [alert.sentence for alert in get_open_integrity_alerts()] == ["It holds more."]


def test_raising_open_alert_again_only_updates_message():
    raise_integrity_alert(IntegrityAlertKind.WITNESS, "It holds 7.", about="w1")
    raise_integrity_alert(IntegrityAlertKind.WITNESS, "It holds 9.", about="w1")
    assert [alert.sentence for alert in get_open_integrity_alerts()] == ["It holds 9."]
    assert len(events()) == 1


def test_alerts_for_different_subjects_are_separate():
    raise_integrity_alert(IntegrityAlertKind.WITNESS, "It holds 7.", about="w1")
    raise_integrity_alert(IntegrityAlertKind.WITNESS, "It holds 7.", about="w2")
    raise_integrity_alert(IntegrityAlertKind.SILENCE, "Nothing happened.")
    assert len(get_open_integrity_alerts()) == 3


def test_resolved_alert_stores_reason_and_can_be_raised_again():
    raise_integrity_alert(IntegrityAlertKind.WITNESS, "It holds 7.", about="w1")
    resolve_integrity_alert(IntegrityAlertKind.WITNESS, "It cosigned 8.", about="w1")
    assert get_open_integrity_alerts() == []
    assert Alarm.objects.get().lifted_because == "It cosigned 8."
    raise_integrity_alert(IntegrityAlertKind.WITNESS, "It holds 9.", about="w1")
    assert [kind for kind, _ in events()] == [
        "audit.alarm_raised",
        "audit.alarm_lifted",
        "audit.alarm_raised",
    ]


def test_resolving_without_open_alert_does_nothing():
    resolve_integrity_alert(IntegrityAlertKind.WITNESS, "It cosigned 8.", about="w1")
    assert events() == []


@pytest.mark.parametrize("statement", ["UPDATE {} SET ok = true", "DELETE FROM {}"])
def test_verification_runs_are_append_only(statement):
    VerificationRun.objects.create(
        origin="o", started_at=timezone.now(), ok=False, size=1, root="", checkpoints=0
    )
    with (
        pytest.raises(DatabaseError, match="append-only"),
        transaction.atomic(),
        connection.cursor() as cursor,
    ):
        cursor.execute(statement.format("audit_verificationrun"))
