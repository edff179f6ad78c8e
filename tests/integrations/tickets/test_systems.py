"""Jira, ServiceNow and PagerDuty, as their REST APIs are documented."""

import pytest

from catalog.errors import InvalidInput
from integrations.notifications.actions.queue_test_message import queue_test_message
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.models import Delivery
from tests.integrations.notifications.helpers import read_and_send, send
from tests.integrations.tickets.conftest import CHANGES

ALL = ["signature_missing", "approved", "rejected", "deployed", "failed"]


def connected(world, forge, channel, **more):
    wanted = {"events": ALL, "project": world.project, "address": forge.url, **more}
    return subscribe(channel=channel, secret="bot", by=world.oskar, **wanted)


def test_jira_issues_that_are_named_link_to_the_request_and_show_its_end(world, secrets, forge):
    connected(world, forge, "jira")
    there = "POST /rest/api/2/issue/PAY-12/remotelink"
    forge.answers[there] = (201, {"id": 1})
    request = world.request(reason="PAY-12: instant transfers, in UTF-8")
    read_and_send()
    world.rejected(request)
    read_and_send()
    first, last = forge.said(there)
    assert first["globalId"] == last["globalId"] == f"gatehouse:{request.label}"
    assert first["object"]["status"]["resolved"] is False
    assert last["object"]["status"] == {"resolved": True, "icon": {"title": "Rejected"}}
    assert first["object"]["url"].endswith(f"/change-requests/{request.label}/")
    told = Delivery.objects.filter(subscription__channel="jira", state="sent")
    assert {each.answer for each in told} == {"Linked in PAY-12."}


def test_the_ticket_of_a_request_is_signed_along_and_linked(world, secrets, forge):
    connected(world, forge, "jira")
    there = "POST /rest/api/2/issue/PAY-12/remotelink"
    forge.answers[there] = (201, {"id": 1})
    assert "ticket" not in world.request().statement.document
    ticket = "https://jira.example.com/browse/PAY-12"
    assert world.request(ticket=ticket).statement.document["ticket"] == ticket
    read_and_send()
    assert len(forge.said(there)) == 1


def test_servicenow_gets_one_change_with_the_columns_that_it_wants(world, secrets, servicenow):
    options = {"assignment_group": "Change management", "justification": "{reason} ({url})"}
    connected(world, servicenow, "servicenow", options=options)
    request = world.request(reason="Instant transfers.")
    read_and_send()
    (made,) = servicenow.said(f"POST {CHANGES}/normal")
    assert made["correlation_id"] == f"gatehouse:{request.label}"
    assert made["assignment_group"] == "Change management"
    assert made["justification"].startswith("Instant transfers. (http")
    found = {"sys_id": "c0ffee", "number": "CHG0030001"}
    servicenow.answers["GET /api/now/table/change_request"] = (200, {"result": [found]})
    world.deployed(request)
    read_and_send()
    assert len(servicenow.said(f"POST {CHANGES}/normal")) == 1
    closed = servicenow.said(f"PATCH {CHANGES}/c0ffee")[-1]
    assert (closed["state"], closed["close_code"]) == (3, "successful")


def test_a_change_that_will_not_be_carried_out_is_canceled(world, secrets, servicenow):
    connected(world, servicenow, "servicenow")
    world.rejected(world.request())
    read_and_send()
    assert servicenow.said(f"PATCH {CHANGES}/c0ffee")[-1]["state"] == 4
    told = Delivery.objects.filter(subscription__channel="servicenow", kind="rejected").get()
    assert told.answer == "CHG0030001 is canceled."


def test_a_change_that_may_not_be_closed_gets_a_note(world, secrets, servicenow):
    connected(world, servicenow, "servicenow")
    servicenow.answers[f"PATCH {CHANGES}/c0ffee"] = (403, {"error": {"message": "Change Model"}})
    world.deployed()
    read_and_send()
    waits = Delivery.objects.filter(subscription__channel="servicenow", kind="deployed").get()
    assert "403" in waits.answer


def test_the_test_says_what_servicenow_would_get(world, secrets, servicenow):
    made = connected(world, servicenow, "servicenow", options={"cmdb_ci": "{project}"})
    asked = queue_test_message(made.pk, by=world.oskar)
    send()
    asked.refresh_from_db()
    assert asked.answer.endswith("A change gets: cmdb_ci, description, short_description.")
    assert servicenow.said(f"POST {CHANGES}/normal") == []


def test_a_column_that_names_no_fact_of_ours_is_refused(world, secrets, forge):
    for options in ({"cmdb_ci": "{secret}"}, {"cmdb_ci": "{"}, {"Assignment group": "x"}):
        with pytest.raises(InvalidInput):
            connected(world, forge, "servicenow", options=options)


def test_pagerduty_gets_a_change_event_that_rings_nobody(world, secrets, forge):
    connected(world, forge, "pagerduty", events=["deployed"])
    forge.answers["POST /v2/change/enqueue"] = (202, {"status": "success"})
    world.deployed()
    read_and_send()
    (event,) = forge.said("POST /v2/change/enqueue")
    assert event["routing_key"] == "bot:password"
    assert "is deployed" in event["payload"]["summary"]
    assert event["payload"]["custom_details"]["environment"] == "staging"
    assert event["links"][0]["href"].startswith("http")


def test_commits_on_github_show_how_their_request_stands(world, secrets, forge):
    commit = "9f31" * 10
    there = f"POST /repos/acme/payments/statuses/{commit}"
    forge.answers[there] = (201, {})
    connected(world, forge, "github", address=f"{forge.url}/repos/acme/payments")
    request = world.request(world.release(world.version(commit=commit)))
    read_and_send()
    (status,) = forge.said(there)
    assert (status["state"], status["context"]) == ("pending", "gatehouse/staging")
    assert "Waits for Engineering and Security" in status["description"]
    world.deployed(request)
    read_and_send()
    assert forge.said(there)[-1]["state"] == "success"


@pytest.mark.parametrize("there", [[], [{"id": 7}]], ids=["first try", "made by an earlier try"])
def test_github_gets_one_deployment_and_none_before_it_is_carried_out(world, secrets, forge, there):
    commit, path = "9f31" * 10, "/repos/acme/payments/deployments"
    forge.answers[f"GET {path}"] = (200, there)
    forge.answers[f"POST {path}"] = (201, {"id": 7})
    forge.answers[f"POST {path}/7/statuses"] = (201, {})
    connected(world, forge, "github-deployment", address=f"{forge.url}/repos/acme/payments")
    request = world.request(world.release(world.version(commit=commit)))
    read_and_send()
    assert forge.calls == []
    world.deployed(request)
    read_and_send()
    made = {
        (each["ref"], each["auto_merge"], *each["required_contexts"])
        for each in forge.said(f"POST {path}")
    }
    assert made == (set() if there else {(commit, False)})
    assert forge.said(f"POST {path}/7/statuses")[-1]["state"] == "success"
