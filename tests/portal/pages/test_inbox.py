"""The inbox is the one place: whatever concerns somebody stands there until it is done."""

from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone
from playwright.sync_api import expect

from deployments.actions.submit_manual_result import submit_manual_result
from portal.inbox import sections
from portal.inbox.query import count_pending_tasks, load_inbox
from portal.inbox.registry import get_inbox_sections
from tests import factories
from tests.support.browser import axe_violations

COMMITS_OF_TOM = [{"name": "Tom Becker", "email": "tom@example.com"}]


def inbox(username):
    """Return the labels under the headings."""
    found = load_inbox(factories.person(username), 0)
    return {each.section.title: [request.label for request in each.rows] for each in found.sections}


def sentence(username, request):
    rows = [row for each in load_inbox(factories.person(username), 0).sections for row in each.rows]
    return next(row.ask for row in rows if row.label == request.label)


@pytest.fixture
def pipeline(world):
    return factories.service_account(world.project).user


def test_a_task_by_hand_stands_in_the_inbox_of_those_who_may_do_it(world, as_):
    request = world.request()
    deployment = world.begun(request)
    assert inbox("omar") == {"To carry out by hand": [request.label]}
    assert count_pending_tasks(world.omar) == 1
    text = as_("omar").get("/").content.decode()
    assert "Carry out" in text
    assert "say how it went until" in text
    assert "To carry out by hand" not in inbox("vera") | inbox("sofia")
    submit_manual_result(deployment.pk, result="succeeded", by=world.omar)
    assert inbox("omar") == {}
    assert count_pending_tasks(world.omar) == 0


def test_what_somebody_signed_stays_until_the_others_have(world):
    request = world.signed(world.request(), "sofia")
    assert inbox("sofia") == {"On its way": [request.label]}
    assert sentence("sofia", request) == "You have signed. Waits for Engineering."
    world.signed(request, "tom")
    assert inbox("sofia") == {"On its way": [request.label]}


def test_what_a_pipeline_asked_for_stands_with_those_whose_commits_are_in_it(world, pipeline):
    factories.member("dana", world.project, "developer")
    version = world.version(authors=COMMITS_OF_TOM)
    waiting = world.request(world.release(version), by=pipeline)
    blocked = world.request(
        world.release(world.version(authors=COMMITS_OF_TOM), tested=False), by=pipeline
    )
    assert inbox("tom") == {"Yours, and stuck": [blocked.label], "On its way": [waiting.label]}
    assert "No JUnit report" in sentence("tom", blocked)
    assert inbox("priya") == {"On its way": [waiting.label]}, "she uploaded its report"
    assert inbox("vera") == {}
    world.rejected(waiting)
    assert inbox("tom") == {"Yours, and stuck": [blocked.label, waiting.label]}
    assert sentence("tom", waiting) == "Not before the audit."


def test_a_scheduled_change_says_when_it_begins(world):
    request = world.signed(world.request(not_before=timezone.now() + timedelta(days=2)))
    assert "It may begin at" in sentence("sofia", request)


def test_nothing_stands_in_the_inbox_twice(world):
    world.deployed(), world.begun(world.request()), world.request(), world.rejected(world.request())
    world.request(world.release(tested=False))
    for username in ("priya", "tom", "sofia", "omar", "admin"):
        shown = [label for labels in inbox(username).values() for label in labels]
        assert len(shown) == len(set(shown)), username


def test_a_section_more_is_one_file_more(world, tmp_path, monkeypatch):
    (tmp_path / "everything.py").write_text(
        "from portal.inbox.section import Section\n"
        "class Everything(Section):\n"
        "    name, title, position, waits = 'everything', 'Everything', 5, True\n"
        "    source = 'releases_changerequest cr WHERE true'\n"
        "    def sentence(self, row, about, reader):\n"
        "        return 'It is there.'\n"
        "SECTION = Everything()\n"
    )
    monkeypatch.setattr(sections, "__path__", [*sections.__path__, str(tmp_path)])
    get_inbox_sections.cache_clear()
    try:
        request = world.request()
        assert inbox("vera") == {"Everything": [request.label]}
        assert count_pending_tasks(world.vera) == 1
    finally:
        get_inbox_sections.cache_clear()


def test_an_open_inbox_is_told_what_is_new_and_only_that(world, as_):
    client = as_("sofia")
    page = client.get("/")
    assert "no-store" in page["Cache-Control"]
    asked = page.content.decode().partition('hx-get="')[2].partition('"')[0].replace("&amp;", "&")
    assert client.get(asked).status_code == 204
    request = world.request()
    text = client.get(asked).content.decode()
    assert "<title>(1) Inbox" in text
    assert request.label in text
    assert 'id="gh-waiting" hx-swap-oob="true"' in text


def test_an_inbox_without_such_a_page_shows_its_first(world, as_):
    request = world.request()
    for asked in ("99", "x", "-1", "0", "²", "9" * 50):
        assert request.label in as_("sofia").get("/", {"page": asked}).content.decode()
    assert as_("sofia").get(reverse("portal:live-inbox")).status_code == 200


@pytest.mark.browser
@pytest.mark.slow
def test_an_inbox_is_right_when_somebody_goes_back_to_it_and_while_it_is_open(shared_world, page):
    first = shared_world.request()
    page.goto("/")
    page.fill("input[name=login]", "sofia")
    page.fill("input[name=password]", factories.PASSWORD)
    page.press("input[name=password]", "Enter")
    page.get_by_role("link", name=f"Review {first.label}").click()
    page.get_by_role("button", name="Approve").click()
    expect(page.get_by_text("Others have to sign as well.")).to_be_visible()
    page.go_back()
    page.go_back()
    expect(page.get_by_text("Nothing waits for you")).to_be_visible()
    expect(page.get_by_text("You have signed. Waits for Engineering.")).to_be_visible()
    assert axe_violations(page) == []

    second = shared_world.request()
    expect(page.get_by_role("link", name=f"Review {second.label}")).to_be_visible(timeout=25_000)
    expect(page).to_have_title("(1) Inbox · Gatehouse")
    expect(page.locator("#gh-waiting")).to_contain_text("1")
