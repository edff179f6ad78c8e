"""The notifier reads the audit log in order, without losing or duplicating events."""

import pytest

from integrations.notifications.log_reader import process_next_events
from integrations.notifications.models import Delivery, LogCursor
from tests.portal.pages.sample_project import World
from tests.support.audit_log import sequence

pytestmark = pytest.mark.django_db(transaction=True)


def test_sequenced_events_are_processed_once():
    world = World.make()
    sequence()
    while process_next_events():
        pass
    assert not Delivery.objects.exists()
    request = world.request()
    assert process_next_events() == 0  # not in the tree yet
    sequence()
    assert process_next_events() > 0
    deliveries = Delivery.objects.filter(kind="signature_missing", subject=request.label)
    before = set(deliveries.values_list("pk", flat=True))
    assert len(before) == 4  # a message and a reminder for each of two users
    assert process_next_events() == 0
    # Simulate a crash that lost the cursor.
    LogCursor.objects.update(size=0)
    while process_next_events():
        pass
    assert set(deliveries.values_list("pk", flat=True)) == before


def test_reader_resumes_when_log_origin_changes():
    world = World.make()
    world.request()
    sequence()
    while process_next_events():
        pass
    deliveries = Delivery.objects.count()
    world.request()
    sequence()
    LogCursor.objects.update(origin="log.example/before-the-restore", size=3)
    assert 0 < process_next_events() < LogCursor.objects.get().size
    assert Delivery.objects.count() > deliveries
