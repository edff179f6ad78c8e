"""A team drops what its pipeline left: it sees what each file was taken for, mends one, and goes on."""

import json

import pytest
from django.test import Client
from playwright.sync_api import expect

from releases.actions.add_trusted_signer import add_trusted_signer
from releases.models import PolicyVersion
from tests import factories
from tests.portal.pages.sample_project import FAILED, PASSED, POLICY
from tests.releases.signers import KeySigner, statement
from tests.support.browser import axe_violations

pytestmark = [pytest.mark.browser, pytest.mark.slow]


def sent(name, raw):
    data = raw if isinstance(raw, bytes) else json.dumps(raw).encode()
    return {"name": name, "mimeType": "application/octet-stream", "buffer": data}


def signed_in(page, live_server, username):
    client = Client()
    client.force_login(factories.person(username))
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    return page


def test_a_folder_of_reports_is_sorted_by_itself(shared_world, page, live_server):
    key = KeySigner()
    add_trusted_signer(
        shared_world.project,
        name="release pipeline",
        public_key=key.public_key,
        by=factories.person("oskar"),
    )
    version = shared_world.version()
    page = signed_in(page, live_server, "tom")
    page.goto(f"/artifact-versions/{version.pk}/")
    reports = [
        sent("unit.xml", FAILED),
        sent("lcov.info", b"SF:a.c\nDA:1,1\nend_of_record\n"),
        sent("provenance.json", key.sign(statement(version.digest))),
        sent("notes.txt", b"hello"),
    ]
    page.get_by_label("Files", exact=True).set_input_files(reports)
    page.get_by_role("button", name="Add them").click()
    taken = page.get_by_role("region", name="What the files were taken for, table")
    expect(taken.get_by_role("row", name="unit.xml")).to_contain_text("Test results")
    expect(taken.get_by_role("row", name="unit.xml")).to_contain_text("1 failed")
    expect(taken.get_by_role("row", name="lcov.info")).to_contain_text("100 % of 1 lines")
    expect(taken.get_by_role("row", name="notes.txt")).to_contain_text("not taken")
    expect(taken.get_by_text("Signed by release pipeline")).to_be_visible()
    assert axe_violations(page) == []
    page.get_by_label("Files", exact=True).set_input_files([sent("unit.xml", PASSED)])
    page.get_by_role("button", name="Add them").click()
    expect(taken.get_by_role("row", name="unit.xml")).not_to_contain_text("failed")


def test_names_of_facts_are_offered_while_a_gate_is_written(shared_world, page, live_server):
    client = Client()
    client.force_login(factories.admin())
    client.post("/policies/-/new/", {"name": "clicked", "title": "Clicked"})
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    for address in ("/policies/clicked/edit/", "/evidence-kinds/", "/evidence-kinds/-/new/"):
        page.goto(address)
        assert axe_violations(page) == [], address
    page.goto("/policies/clicked/edit/")
    editor = page.get_by_role("textbox", name="Document")
    editor.fill('{"gates": [{"name": "c", "evidence": "coverage", "expression": "')
    editor.press_sequentially("evidence.line_p")
    page.get_by_role("button", name="line_percent").first.click()
    assert editor.input_value().endswith("evidence.line_percent")
    editor.fill('{"schema": "gatehouse.policy/v1", "gates": [], "approvals": []}')
    page.get_by_text("a change goes on as soon as the gates let it through").wait_for()
    assert axe_violations(page) == []


def test_times_are_set_without_json_and_what_was_typed_as_json_stays(
    shared_world, page, live_server
):
    signed_in(page, live_server, factories.admin().username)
    page.goto("/policies/payments-standard/edit/")
    editor = page.get_by_role("textbox", name="Document")
    editor.fill(json.dumps({**POLICY, "request_ttl_hours": 100}))
    page.get_by_text("Where it ran before, and how long things last").click()
    page.get_by_label("Verified before in").fill("Testing; staging")
    page.get_by_label("a signature runs out").fill("-1")
    page.get_by_role("button", name="Save as a draft").click()
    expect(page.locator("#draft")).to_contain_text("Hours after which a signature runs out: ")
    page.get_by_label("a signature runs out").fill("5")
    expect(page.locator("#draft")).to_contain_text("An approval runs out after 5 hours")
    assert axe_violations(page) == []
    page.get_by_role("button", name="Save as a draft").click()
    page.wait_for_url(lambda url: "edit" not in url)
    times = {"request_ttl_hours": 100, "approval_ttl_hours": 5}
    before = {"requires": {"verified_in": ["testing", "staging"]}}
    assert PolicyVersion.objects.get(state="draft").document == POLICY | times | before
