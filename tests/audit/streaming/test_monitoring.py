"""A destination that lags or rejects too many entries raises an integrity alert."""

import pytest
from django.core.cache import cache
from django.urls import reverse

from assurance.destinations.actions.dismiss import dismiss_dead_letters
from assurance.destinations.actions.pause import pause_destination
from assurance.destinations.actions.remove import remove_destination
from assurance.destinations.actions.update import update_destination
from assurance.integrity.banner import _CACHE_KEY
from assurance.tasks.verification import watch
from audit.integrity.models import Alarm
from audit.models import Event
from audit.streaming.models import DeadLetter
from audit.streaming.monitoring import check_destinations
from tests.audit.streaming.destinations import send

pytestmark = [pytest.mark.core, pytest.mark.django_db(transaction=True)]


@pytest.fixture
def low_thresholds(settings):
    settings.STREAMING_ALARM_SECONDS = 0
    settings.STREAMING_ALARM_DEAD_LETTERS = 1


def open_alerts():
    return list(
        Alarm.objects.filter(kind="stream", lifted_at=None).values_list("about", "sentence")
    )


def add_undelivered_events(destination, *numbers):
    for number in numbers:
        DeadLetter.objects.create(
            destination=destination, origin="", index=number, reason="No.", tries=3
        )


def test_small_lag_raises_no_alert(file, log):
    log.grow(3)
    check_destinations()
    send(file)
    add_undelivered_events(file, 1, 2)
    check_destinations()
    assert open_alerts() == []


def test_lag_raises_alert_until_destination_catches_up(file, log, low_thresholds):
    log.grow(3)
    for _ in range(3):
        check_destinations()
    [(about, message)] = open_alerts()
    assert about == "siem"
    assert message == (
        "The destination siem is more than 0 minutes behind the audit log. Check that the "
        "streamer is running."
    )
    raised = Event.objects.filter(type="audit.alarm_raised")
    assert [event.facts["data"]["about"] for event in raised] == ["siem"]
    log.seal()
    send(file)
    check_destinations()
    assert open_alerts() == []
    assert Event.objects.filter(type="audit.alarm_lifted").count() == 1


def test_alert_says_whether_destination_is_failing_or_paused(
    webhook, receiver, log, admin, low_thresholds
):
    receiver.answers = [(503, {}, b"")]
    log.grow(1)
    send(webhook)
    check_destinations()
    assert "Delivery is failing" in open_alerts()[0][1]
    pause_destination(webhook.pk, why="maintenance", by=admin)
    check_destinations()
    assert open_alerts()[0][1].endswith("The destination is paused.")


def test_undelivered_events_raise_alert_until_dismissed(file, log, admin, low_thresholds):
    log.grow(1)
    send(file)
    add_undelivered_events(file, 1)
    check_destinations()
    assert open_alerts() == []
    add_undelivered_events(file, 2)
    check_destinations()
    [(_, message)] = open_alerts()
    assert (
        message
        == "The destination siem permanently rejected 2 entries, which are still undelivered."
    )
    dismiss_dead_letters(file.pk, indexes=[2], why="It is known.", by=admin)
    check_destinations()
    assert open_alerts() == []


def test_alert_resolves_when_destination_is_removed_or_renamed(file, log, admin, low_thresholds):
    log.grow(1)
    check_destinations()
    update_destination(file.pk, {"name": "other"}, by=admin)
    check_destinations()
    assert [about for about, _ in open_alerts()] == ["other"]
    remove_destination(file.pk, by=admin)
    check_destinations()
    assert open_alerts() == []


def test_alert_appears_in_banner_and_metrics(file, log, admin, client, low_thresholds):
    log.grow(1)
    watch()  # the Celery task
    cache.delete(_CACHE_KEY)
    client.force_login(admin, backend="django.contrib.auth.backends.ModelBackend")
    assert (
        "The destination siem is more than 0 minutes behind"
        in client.get("/projects/").content.decode()
    )
    assert (
        "The destination siem is more than 0 minutes behind"
        in client.get(reverse("audit:health")).content.decode()
    )
    assert 'audit_alarms{kind="stream"} 1' in client.get("/metrics").content.decode()
