"""The log is read in its own order, and nothing of it is lost or told twice."""

import pytest

from integrations.notifications.log_reader import process_next_events
from integrations.notifications.models import Delivery, LogCursor
from tests.portal.pages.sample_project import World
from tests.support.audit_log import sequence

pytestmark = pytest.mark.django_db(transaction=True)


def test_what_is_sealed_is_read_once():
    world = World.make()
    sequence()
    while process_next_events():
        pass
    assert not Delivery.objects.exists()
    request = world.request()
    assert process_next_events() == 0  # not in the tree yet
    sequence()
    assert process_next_events() > 0
    told = Delivery.objects.filter(kind="signature_missing", subject=request.label)
    before = set(told.values_list("pk", flat=True))
    assert len(before) == 4  # two people, each with the message and its reminder
    assert process_next_events() == 0
    # As after a crash that took the cursor with it.
    LogCursor.objects.update(size=0)
    while process_next_events():
        pass
    assert set(told.values_list("pk", flat=True)) == before


def test_a_log_that_is_opened_anew_is_read_from_where_it_was():
    world = World.make()
    world.request()
    sequence()
    while process_next_events():
        pass
    told = Delivery.objects.count()
    world.request()
    sequence()
    LogCursor.objects.update(origin="log.example/before-the-restore", size=3)
    assert 0 < process_next_events() < LogCursor.objects.get().size
    assert Delivery.objects.count() > told
