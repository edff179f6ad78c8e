"""A request for approval says what was checked, and what speaks against the change."""

from django.core import mail

from tests.integrations.notifications.helpers import queue_and_send
from tests.portal.pages.sample_project import FAILED, POLICY


def test_approval_mail_lists_the_risks_and_counts_no_inapplicable_gate(world):
    world.policy("images", gates=[POLICY["gates"][0] | {"applies_to": {"kinds": ["image"]}}])
    version = world.version(kind="file")
    world.evidence(version, FAILED)
    world.request(world.release(version, tested=False))
    queue_and_send()
    [body] = [message.body for message in mail.outbox if world.tom.email in message.to[0]]
    assert f"Serious risk: The JUnit report for {version} failed, and no gate reads it" in body
    assert "Gates: 0 of 1 passed, 1 with a warning, 1 not applicable" in body
