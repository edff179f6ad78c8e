"""Notifications about questions, post-emergency reviews and expiring waivers."""

from datetime import timedelta

from django.utils import timezone

from releases.actions.comment import add_comment
from releases.actions.waive import waive_gate
from releases.models import Review
from tests.integrations.notifications.helpers import advance_time, queue_and_send
from tests.portal.pages.sample_project import FAILED


def test_question_and_requested_changes_notify_addressee(world):
    request = world.request()
    queue_and_send()
    question = add_comment(
        request.number, text="Is it warm?", kind="question", person=world.vera, by=world.sofia
    )
    assert queue_and_send() == {"vera": ["[payments] CR-N needs your reply"]}
    requested_changes = add_comment(
        request.number, text="Name it.", kind="changes_asked", by=world.sofia
    )
    add_comment(request.number, text="Yes.", answers=question.pk, by=world.vera)
    assert queue_and_send() == {"priya": ["[payments] CR-N needs your reply"]}
    assert requested_changes.is_unresolved


def test_review_owner_is_notified_and_reminded(world):
    world.deployed(world.request(kind="emergency"))
    owner = Review.objects.get().owner.username
    title = "[payments] CR-N needs a post-emergency review"
    assert title in queue_and_send()[owner]
    advance_time(hours=25)
    assert title in queue_and_send()[owner]


def test_waiver_expiry_is_announced_days_ahead(world):
    version = world.version()
    world.evidence(version, FAILED)
    request = world.request(world.release(version, tested=False))
    until = timezone.now() + timedelta(days=10)
    waive_gate(request.number, gate="tests", reason="Unused.", expires_at=until, by=world.rashid)
    title = "[payments] CR-N has a waiver that expires soon"
    assert title not in str(queue_and_send())
    advance_time(days=8)
    assert queue_and_send()["rashid"] == [title]
