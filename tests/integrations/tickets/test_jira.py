"""Jira links and transitions, against a simulated Cloud or Data Center site."""

import pytest

from catalog.errors import InvalidInput
from integrations.notifications.actions.queue_test_message import queue_test_message
from integrations.notifications.actions.resend_delivery import resend_delivery
from tests.integrations.notifications.helpers import queue_and_send, send_due
from tests.integrations.tickets.servers import Jira
from tests.integrations.tickets.test_systems import connect_channel


@pytest.fixture
def jira(secrets):
    server = Jira()
    yield server
    server.stop()


def deploy(world, jira, reason, **extra):
    subscription = connect_channel(world, jira, "jira", events=["deployed"], **extra)
    world.deployed(world.request(reason=reason))
    queue_and_send()
    return subscription.deliveries.get()


def test_rejected_issue_is_named_and_the_others_are_updated(world, jira):
    jira.read_only = {"SEC-1"}
    delivery = deploy(world, jira, "SEC-1 and PAY-2", options={"on_deployed": "done"})
    assert delivery.state == "given_up"
    assert delivery.answer.startswith("Linked in PAY-2. Moved to done: PAY-2. Could not link SEC-1")
    jira.read_only = set()
    resend_delivery(delivery.pk, by=world.oskar)
    send_due()
    delivery.refresh_from_db()
    assert delivery.answer == "Linked in SEC-1, PAY-2. Moved to done: SEC-1."
    assert jira.statuses == {"PAY-2": "Done", "PAY-3": "Backlog", "SEC-1": "Done"}


def test_unknown_key_is_reported(world, jira):
    delivery = deploy(world, jira, "PAY-9 uses SHA-256")
    assert delivery.answer == "Not found, or hidden from the account: PAY-9."


def test_expired_token_is_retried_instead_of_reported_as_unknown_key(world, jira):
    jira.authorization = "Basic other"
    delivery = deploy(world, jira, "PAY-2")
    assert delivery.state == "waiting"
    assert "may have expired" in delivery.answer
    assert "https://api.atlassian.com/ex/jira/CLOUD_ID" in delivery.answer


def test_data_center_with_context_path_and_personal_access_token(world, jira, secrets):
    (secrets / "bot").write_text("NjQ4+token\n")
    jira.context_path, jira.authorization = "/jira", "Bearer NjQ4+token"
    options = {"on_deployed": "Done", "projects": "PAY"}
    delivery = deploy(
        world, jira, "PAY-3, SEC-1, PAY-2", address=f"{jira.url}/jira/", options=options
    )
    assert list(jira.links) == ["PAY-3", "PAY-2"]
    assert jira.statuses["PAY-2"] == "Done"
    assert "Could not move PAY-3: No transition leads from Backlog to Done" in delivery.answer


def test_outdated_approval_moves_no_issue(world, jira):
    connect_channel(world, jira, "jira", options={"on_approved": "Done"})
    world.deployed(world.request(reason="PAY-2"), result="failed")
    queue_and_send()
    assert jira.statuses["PAY-2"] == "In Review"


@pytest.mark.parametrize(
    ("name", "value", "advice"),
    [("context_path", "/jira", "context path"), ("sign_in_page", True, "not JSON")],
)
def test_connection_test_names_the_cause(world, jira, name, value, advice):
    setattr(jira, name, value)
    delivery = queue_test_message(connect_channel(world, jira, "jira").pk, by=world.oskar)
    send_due()
    delivery.refresh_from_db()
    assert advice in delivery.answer


def test_invalid_options_are_rejected(world, jira):
    for options in ({"on_merge": "Done"}, {"on_failed": "Open"}, {"projects": "pay"}):
        with pytest.raises(InvalidInput, match=next(iter(options))):
            connect_channel(world, jira, "jira", events=["deployed"], options=options)
