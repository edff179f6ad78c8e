"""Jira, ServiceNow, PagerDuty and GitHub channels, against fakes of their documented APIs."""

import pytest

from catalog.errors import InvalidInput
from integrations.notifications.actions.queue_test_message import queue_test_message
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.models import Delivery
from tests.integrations.notifications.helpers import queue_and_send, send_due
from tests.integrations.tickets.conftest import CHANGES

ALL = ["signature_missing", "approved", "rejected", "deployed", "failed"]


def connect_channel(world, fake_api, channel, **extra):
    fields = {"events": ALL, "project": world.project, "address": fake_api.url, **extra}
    return subscribe(channel=channel, secret="bot", by=world.oskar, **fields)


def test_mentioned_jira_issues_get_link_with_request_status(world, secrets, fake_api):
    connect_channel(world, fake_api, "jira")
    call = "POST /rest/api/2/issue/PAY-12/remotelink"
    fake_api.answers[call] = (201, {"id": 1})
    request = world.request(reason="PAY-12: instant transfers, in UTF-8")
    queue_and_send()
    world.reject(request)
    queue_and_send()
    first, last = fake_api.said(call)
    assert first["globalId"] == last["globalId"] == f"gatehouse:{request.label}"
    assert first["object"]["status"]["resolved"] is False
    assert last["object"]["status"] == {"resolved": True, "icon": {"title": "Rejected"}}
    assert first["object"]["url"].endswith(f"/change-requests/{request.label}/")
    sent = Delivery.objects.filter(subscription__channel="jira", state="sent")
    assert {item.answer for item in sent} == {"Linked in PAY-12."}


def test_request_ticket_is_in_approval_statement_and_linked(world, secrets, fake_api):
    connect_channel(world, fake_api, "jira")
    call = "POST /rest/api/2/issue/PAY-12/remotelink"
    fake_api.answers[call] = (201, {"id": 1})
    assert "ticket" not in world.request().statement.document
    ticket = "https://jira.example.com/browse/PAY-12"
    assert world.request(ticket=ticket).statement.document["ticket"] == ticket
    queue_and_send()
    assert len(fake_api.said(call)) == 1


def test_message_lists_servicenow_columns(world, secrets, servicenow):
    created = connect_channel(world, servicenow, "servicenow", options={"cmdb_ci": "{project}"})
    delivery = queue_test_message(created.pk, by=world.oskar)
    send_due()
    delivery.refresh_from_db()
    assert delivery.answer.endswith(
        "these columns: cmdb_ci, description, end_date, short_description, start_date."
    )
    assert servicenow.said(f"POST {CHANGES}/normal") == []


def test_invalid_column_or_placeholder_is_rejected(world, secrets, fake_api):
    for options in ({"cmdb_ci": "{secret}"}, {"cmdb_ci": "{"}, {"Assignment group": "x"}):
        with pytest.raises(InvalidInput):
            connect_channel(world, fake_api, "servicenow", options=options)


def test_pagerduty_gets_change_event(world, secrets, fake_api):
    connect_channel(world, fake_api, "pagerduty", events=["deployed"])
    fake_api.answers["POST /v2/change/enqueue"] = (202, {"status": "success"})
    world.deployed()
    queue_and_send()
    (event,) = fake_api.said("POST /v2/change/enqueue")
    assert event["routing_key"] == "bot:password"
    assert "deployed 2026." in event["payload"]["summary"]
    assert event["payload"]["custom_details"]["environment"] == "staging"
    assert event["links"][0]["href"].startswith("http")


def test_github_commit_status_follows_request(world, secrets, fake_api):
    commit = "9f31" * 10
    call = f"POST /repos/acme/payments/statuses/{commit}"
    fake_api.answers[call] = (201, {})
    connect_channel(world, fake_api, "github", address=f"{fake_api.url}/repos/acme/payments")
    request = world.request(world.release(world.version(commit=commit)))
    queue_and_send()
    (status,) = fake_api.said(call)
    assert (status["state"], status["context"]) == ("pending", "gatehouse/staging")
    assert "Awaiting approval from Engineering and Security" in status["description"]
    world.deployed(request)
    queue_and_send()
    assert fake_api.said(call)[-1]["state"] == "success"


@pytest.mark.parametrize("existing", [[], [{"id": 7}]], ids=["first try", "made by an earlier try"])
def test_github_deployment_is_created_once_after_deployment(world, secrets, fake_api, existing):
    commit, path = "9f31" * 10, "/repos/acme/payments/deployments"
    fake_api.answers[f"GET {path}"] = (200, existing)
    fake_api.answers[f"POST {path}"] = (201, {"id": 7})
    fake_api.answers[f"POST {path}/7/statuses"] = (201, {})
    connect_channel(
        world, fake_api, "github-deployment", address=f"{fake_api.url}/repos/acme/payments"
    )
    request = world.request(world.release(world.version(commit=commit)))
    queue_and_send()
    assert fake_api.calls == []
    world.deployed(request)
    queue_and_send()
    created = {
        (item["ref"], item["auto_merge"], *item["required_contexts"])
        for item in fake_api.said(f"POST {path}")
    }
    assert created == (set() if existing else {(commit, False)})
    assert fake_api.said(f"POST {path}/7/statuses")[-1]["state"] == "success"
