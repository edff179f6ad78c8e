"""A request for approval says what was checked, and what speaks against the change."""

from django.core import mail

from tests import factories
from tests.integrations.notifications.helpers import queue_and_send
from tests.portal.pages.sample_project import FAILED, POLICY


def test_approval_mail_lists_the_risks_and_counts_no_inapplicable_gate(world):
    world.policy("images", gates=[POLICY["gates"][0] | {"applies_to": {"kinds": ["image"]}}])
    version = world.version(kind="file")
    world.evidence(version, FAILED)
    world.request(world.release(version, tested=False))
    queue_and_send()
    [body] = [message.body for message in mail.outbox if world.tom.email in message.to[0]]
    assert f"Serious risk: Failed JUnit report for {version}, which no gate reads" in body
    assert "Gates: 1 with a warning, 1 not applicable" in body


def test_approvers_learn_that_a_pipelines_request_failed(world):
    ci = factories.service_account(world.project).user
    request = world.deployed(world.request(by=ci), result="failed")
    queue_and_send()
    subjects = [message.subject for message in mail.outbox if world.tom.email in message.to[0]]
    assert f"[payments] {request.label} on staging: failed" in subjects
