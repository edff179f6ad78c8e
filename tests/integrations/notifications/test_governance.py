"""Whoever has to answer, to review or to renew hears of it."""

from datetime import timedelta

from django.utils import timezone

from releases.actions.comment import add_comment
from releases.actions.waive import waive_gate
from releases.models import Review
from tests.integrations.notifications.helpers import later, read_and_send
from tests.portal.pages.sample_project import FAILED


def test_who_is_asked_is_told_until_somebody_answered(world):
    request = world.request()
    read_and_send()
    asked = add_comment(
        request.number, text="Is it warm?", kind="question", person=world.vera, by=world.sofia
    )
    assert read_and_send() == {"vera": ["[payments] CR-N waits for your answer"]}
    wanted = add_comment(request.number, text="Name it.", kind="changes_asked", by=world.sofia)
    add_comment(request.number, text="Yes.", answers=asked.pk, by=world.vera)
    assert read_and_send() == {"priya": ["[payments] CR-N waits for your answer"]}
    assert wanted.is_unresolved


def test_the_owner_of_a_review_is_told_and_reminded(world):
    world.deployed(world.request(kind="emergency"))
    owner = Review.objects.get().owner.username
    title = "[payments] CR-N is to be reviewed after an emergency"
    assert title in read_and_send()[owner]
    later(hours=25)
    assert title in read_and_send()[owner]


def test_a_waiver_s_end_is_told_some_days_before(world):
    version = world.version()
    world.evidence(version, FAILED)
    request = world.request(world.release(version, tested=False))
    until = timezone.now() + timedelta(days=10)
    waive_gate(request.number, gate="tests", reason="Unused.", expires_at=until, by=world.rashid)
    title = "[payments] CR-N has a waiver that ends soon"
    assert title not in str(read_and_send())
    later(days=8)
    assert read_and_send()["rashid"] == [title]
