"""The inbox lists each user's tasks and open requests until they are done."""

import re
from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone
from playwright.sync_api import expect

from deployments.actions.submit_manual_result import submit_manual_result
from portal.inbox import sections
from portal.inbox.query import count_pending_tasks, load_inbox
from portal.inbox.registry import get_inbox_sections
from releases.reasons import Effect
from releases.reasons.stored import get_reasons
from tests import factories
from tests.e2e.test_onboarding import sign_in
from tests.support.browser import axe_violations

COMMITS_OF_TOM = [{"name": "Tom Becker", "email": "tom@example.com"}]


def get_sections(username):
    """Return the user's request labels by section title."""
    result = load_inbox(factories.person(username), 0)
    return {
        section.section.title: [request.label for request in section.rows]
        for section in result.sections
    }


def get_row_message(username, request):
    rows = [
        row
        for section in load_inbox(factories.person(username), 0).sections
        for row in section.rows
    ]
    return next(row.ask for row in rows if row.label == request.label)


@pytest.fixture
def pipeline(world):
    return factories.service_account(world.project).user


def test_row_shows_the_reason_gates_and_approvals(world, as_):
    request = world.approve(world.request(), "tom")
    [row] = load_inbox(factories.person("sofia"), 0).sections[0].rows
    assert (row.reason, row.ask) == (request.reason, "Review for Security (1 of 2 approvals).")
    assert sorted(request.gate_results.values_list("outcome", flat=True)) == ["pass", "warn"]
    assert (row.status.label, row.status.tone) == ("1 gate warning", "warn")
    text = as_("sofia").get("/").text
    assert all(value in text for value in (row.reason, row.status.label, row.ask))
    assert text.count("Needs your approval") == 1


def test_blocked_request_names_its_blocker_without_the_advice(world):
    request = world.request(world.release(tested=False))
    [row] = load_inbox(factories.person("priya"), 0).sections[0].rows
    [blocker] = get_reasons(request, Effect.BLOCK)
    assert (row.status.label, row.ask) == ("Blocked", blocker.message)


def test_request_with_several_unmet_rules_names_the_rules(world):
    request = world.request()
    assert get_row_message("priya", request) == (
        "Waiting for Engineering and Security (0 of 2 approvals)."
    )


def test_manual_deployment_appears_in_deployers_inbox(world, as_):
    request = world.request()
    deployment = world.start_deployment(request)
    assert get_sections("omar") == {"Manual deployments": [request.label]}
    assert count_pending_tasks(world.omar) == 1
    text = as_("omar").get("/").content.decode()
    assert ">Deploy<" in text
    assert "report the result by" in text
    assert "Manual deployments" not in get_sections("vera") | get_sections("sofia")
    submit_manual_result(deployment.pk, result="succeeded", by=world.omar)
    assert get_sections("omar") == {}
    assert count_pending_tasks(world.omar) == 0


def test_approved_request_stays_in_progress_for_its_approver(world):
    request = world.approve(world.request(), "sofia")
    assert get_sections("sofia") == {"In progress": [request.label]}
    assert get_row_message("sofia", request) == (
        f"You approved. Waiting for {world.tom.display_name} (1 of 2 approvals)."
    )
    world.approve(request, "tom")
    assert get_sections("sofia") == {"In progress": [request.label]}
    assert get_row_message("sofia", request) == "You approved. Waiting for its turn to deploy."


@pytest.mark.reasons("author")
def test_pipeline_request_appears_in_commit_authors_inbox(world, pipeline):
    factories.member("dana", world.project, "developer")
    version = world.version(authors=COMMITS_OF_TOM)
    waiting = world.request(world.release(version), by=pipeline)
    blocked = world.request(
        world.release(world.version(authors=COMMITS_OF_TOM), tested=False), by=pipeline
    )
    assert get_sections("tom") == {
        "Blocked or unsuccessful": [blocked.label],
        "In progress": [waiting.label],
    }
    assert "No JUnit report" in get_row_message("tom", blocked)
    assert get_sections("priya") == {"In progress": [waiting.label]}, "she uploaded its report"
    assert get_sections("vera") == {}
    world.reject(waiting)
    assert get_sections("tom") == {"Blocked or unsuccessful": [blocked.label, waiting.label]}
    assert get_row_message("tom", waiting) == "Not before the audit."


def test_scheduled_request_shows_its_start_time(world):
    request = world.approve(world.request(not_before=timezone.now() + timedelta(days=2)))
    assert "Scheduled to start at" in get_row_message("sofia", request)


def test_request_appears_in_only_one_section(world):
    (
        world.deployed(),
        world.start_deployment(world.request()),
        world.request(),
        world.reject(world.request()),
    )
    world.request(world.release(tested=False))
    for username in ("priya", "tom", "sofia", "omar", "admin"):
        listed_labels = [label for labels in get_sections(username).values() for label in labels]
        assert len(listed_labels) == len(set(listed_labels)), username


def test_new_section_needs_only_one_module(world, tmp_path, monkeypatch):
    (tmp_path / "everything.py").write_text(
        "from portal.inbox.section import InboxSection\n"
        "class Everything(InboxSection):\n"
        "    name, title, position, needs_action = 'everything', 'Everything', 5, True\n"
        "    source = 'releases_changerequest cr WHERE true'\n"
        "    def describe(self, row, note, user):\n"
        "        return 'It is there.'\n"
        "SECTION = Everything()\n"
    )
    monkeypatch.setattr(sections, "__path__", [*sections.__path__, str(tmp_path)])
    get_inbox_sections.cache_clear()
    try:
        request = world.request()
        assert get_sections("vera") == {"Everything": [request.label]}
        assert count_pending_tasks(world.vera) == 1
    finally:
        get_inbox_sections.cache_clear()


def test_inbox_poll_returns_204_until_the_inbox_changes(world, as_):
    client = as_("sofia")
    page = client.get("/")
    assert "no-store" in page["Cache-Control"]
    poll_url = (
        page.content.decode().partition('hx-get="')[2].partition('"')[0].replace("&amp;", "&")
    )
    assert client.get(poll_url).status_code == 204
    request = world.request()
    text = client.get(poll_url).content.decode()
    assert "<title>(1) Inbox" in text
    assert request.label in text
    assert 'id="gh-waiting" hx-swap-oob="true"' in text


def test_invalid_page_number_shows_the_first_page(world, as_):
    request = world.request()
    for page_number in ("99", "x", "-1", "0", "²", "9" * 50):
        assert request.label in as_("sofia").get("/", {"page": page_number}).content.decode()
    assert as_("sofia").get(reverse("portal:live-inbox")).status_code == 200


@pytest.mark.browser
@pytest.mark.slow
def test_inbox_updates_after_back_navigation_and_while_open(shared_world, page):
    first = shared_world.request()
    page.goto("/")
    page.fill("input[name=login]", "sofia")
    page.fill("input[name=password]", factories.PASSWORD)
    page.press("input[name=password]", "Enter")
    page.get_by_role("link", name=f"Review {first.label}").click()
    page.get_by_role("button", name="Approve").click()
    expect(page.get_by_text("More approvals are required.")).to_be_visible()
    page.go_back()
    page.go_back()
    expect(page.get_by_text("No pending tasks")).to_be_visible()
    expect(
        page.get_by_text(f"You approved. Waiting for {shared_world.tom.display_name}")
    ).to_be_visible()
    assert axe_violations(page) == []

    page.keyboard.press("j")
    expect(page.get_by_role("link", name=first.label)).to_be_focused()
    second = shared_world.request()
    expect(page.get_by_role("link", name=f"Review {second.label}")).to_be_visible(timeout=25_000)
    expect(page).to_have_title("(1) Inbox · Gatehouse")
    expect(page.locator("#gh-waiting")).to_contain_text("1")
    expect(page.get_by_role("link", name=first.label)).to_be_focused()
    page.keyboard.press("k")
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile(f"/{second.label}/$"))


@pytest.mark.browser
def test_rows_have_two_lines_and_one_status(shared_world, page, live_server):
    text = "A reason that goes on and on. " * 6
    shared_world.request(reason=text)
    shared_world.request(shared_world.release(tested=False), reason=text)
    shared_world.reject(shared_world.request(reason=text))
    sign_in(page, live_server, factories.person("priya"))
    page.set_viewport_size({"width": 1440, "height": 900})
    page.goto("/")
    rows = page.locator(".gh-inbox tbody tr:not(.gh-inbox-group)").all()
    assert len(rows) == 3
    assert [row.locator(".gh-badge").count() for row in rows] == [1, 1, 1]
    line = rows[0].evaluate("row => parseFloat(getComputedStyle(row.cells[0]).lineHeight)")
    assert all(row.bounding_box()["height"] < 3 * line for row in rows)
