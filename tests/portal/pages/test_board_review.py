"""Stepping through an agenda of change requests, and the summary of its decisions."""

import csv
from html import unescape

import pytest
from django.urls import reverse
from playwright.sync_api import expect

from catalog.actions.create_project import create_project
from portal.changes.agenda import MAX_AGENDA_ITEMS
from releases.actions.comment import add_comment
from releases.models import Approval, ChangeRequest
from tests import factories
from tests.portal.pages.test_approval_in_browser import sign_in  # noqa: F401 -- a fixture
from tests.portal.pages.test_query_counts import count_page_queries
from tests.portal.pages.test_tables import create_findings, create_history
from tests.support.browser import axe_violations

START, SUMMARY, EXPORT = (
    reverse(f"portal:{name}") for name in ("board", "board-summary", "board-file")
)


def start_review(client):
    return client.get(START, {"state": "awaiting_approval", "sort": "number"}, follow=True)


def decide(client, page, action, **fields):
    panel = page.context["decision"]
    url = getattr(panel, f"{action}_url")
    assert url in unescape(page.text)
    return client.post(url, {"statement_digest": panel.statement_digest, **fields}, follow=True)


def get_position(page):
    board = page.context["board"]
    return page.context["change_request"], board["position"], board["total"]


def read_decisions(client, summary):
    text = client.get(summary.context["export_url"]).getvalue().decode()
    return list(csv.DictReader(text.removeprefix("\ufeff").splitlines()))


def test_review_keeps_its_agenda_and_exports_each_decision(world, as_):
    first, second, third, fourth = (world.request() for _ in range(4))
    add_comment(fourth.number, text="Written before the review.", by=world.tom)
    client = as_("tom")
    page = start_review(client)
    assert get_position(page) == (first, 1, 4)

    page = decide(client, page, "reject", comment="=Too risky")
    world.request()
    assert get_position(page) == (second, 2, 4)
    assert get_position(client.get(page.context["board"]["previous_url"])) == (first, 1, 4)

    comment_url = page.context["comment_url"]
    assert comment_url in unescape(page.text)
    page = client.post(comment_url, {"text": "Next week.", "kind": "comment"}, follow=True)
    assert get_position(page) == (second, 2, 4)

    page = decide(client, client.get(page.context["board"]["skip_url"]), "approve")
    assert get_position(page) == (fourth, 4, 4)

    summary = client.get(page.context["board"]["next_url"])
    assert get_position(client.get(summary.context["resume_url"])) == (second, 2, 4)
    rows, name = read_decisions(client, summary), world.tom.display_name
    assert [
        (row["outcome"], row["decision"], row["decided_by"], row["comment"]) for row in rows
    ] == [
        ("rejected", "rejected", name, "'=Too risky"),
        ("skipped", "commented", name, "Next week."),
        ("partly_approved", "approved", name, ""),
        ("undecided", "", "", ""),
    ]
    assert rows[2]["statement_digest"] == third.statement.digest


def test_shared_review_collects_individual_approvals(world, as_):
    request = world.request()
    url = as_("tom").get(START)["Location"]
    for username in ("tom", "sofia"):
        client = as_(username)
        summary = decide(client, client.get(url), "approve")
    assert [row["outcome"] for row in read_decisions(client, summary)] == ["approved"] * 2
    assert request.approvals.count() == 2
    Approval.objects.update(voided_at=request.requested_at)
    assert [row["outcome"] for row in read_decisions(client, summary)] == ["undecided"] * 2


def test_review_enforces_eligibility_and_the_statement_digest(world, as_):
    request = world.request()
    page = start_review(as_("tom"))
    stale = decide(as_("tom"), page, "approve", statement_digest=f"sha256:{'0' * 64}")
    assert (stale.status_code, get_position(stale)) == (409, (request, 1, 1))
    for username in ("priya", "vera"):
        assert decide(as_(username), page, "approve").status_code == 403
    url, data = page.context["decision"].approve_url, {"statement_digest": request.statement.digest}
    assert as_("tom").post(f"{url}&started=x", data).status_code == 404
    assert get_position(as_("tom").get(url, follow=True)) == (request, 1, 1)
    assert not Approval.objects.exists()


def test_hidden_requests_on_an_agenda_look_like_missing_ones(world, as_):
    visible, hidden = world.request(), world.request()
    secret = create_project(slug="secret", name="Secret", risk_tier="low", by=factories.admin())
    ChangeRequest.objects.filter(pk=hidden.pk).update(project=secret)
    client = as_("tom")
    for number in (hidden.number, 88888888):
        params = {"agenda": f"{number}-{visible.number}", "skipped": number}
        page = client.get(reverse("portal:board-item", args=[visible.number]), params)
        assert get_position(page) == (visible, 1, 1)
        assert page.context["board"]["next_url"] == f"{SUMMARY}?agenda={visible.number}"
        summary = client.get(reverse("portal:board-item", args=[number]), params, follow=True)
        assert [item.request for item in summary.context["items"]] == [visible]
        assert client.get(EXPORT, params).getvalue().count(b"\n") == 2
        action = reverse("portal:board-approve", args=[number], query=params)
        assert client.post(action).status_code == 404


def test_invalid_agenda_is_rejected_with_the_cause(world, as_):
    client = as_("tom")
    for params, message in [
        ({"agenda": "1-\x00"}, "separated by hyphens"),
        ({"agenda": "9" * 30}, "separated by hyphens"),
        ({"agenda": "1-" * MAX_AGENDA_ITEMS + "1"}, "at most 200 requests"),
        ({"agenda": "1", "started": "9" * 30}, "less than or equal to"),
    ]:
        for url in (SUMMARY, EXPORT):
            response = client.get(url, params)
            assert (response.status_code, message in response.text) == (422, True)
    assert "no change requests to review" in start_review(client).text


def test_long_list_is_cut_with_a_warning_and_summarized_in_constant_queries(world, client):
    requests = create_history(world, 3 * MAX_AGENDA_ITEMS + 1)  # every third is deployed
    client.force_login(factories.admin())
    page = client.get(START, {"state": "deployed"}, follow=True)
    assert page.context["board"]["total"] == MAX_AGENDA_ITEMS
    assert "only the first 200 matching requests" in page.text
    few = count_page_queries(client, f"{SUMMARY}?agenda={requests[0].number}")
    assert count_page_queries(client, page.context["board"]["summary_url"]) == few


@pytest.mark.browser
@pytest.mark.slow
def test_tables_are_dense_and_work_with_the_keyboard(shared_world, sign_in):  # noqa: F811 -- imported fixtures
    create_history(shared_world, 40)
    create_findings(shared_world, 20)
    older, newer = shared_world.request(), shared_world.request()
    page = sign_in("tom")
    for url in ("/findings/", "/projects/payments/change-requests/", "/change-requests/"):
        page.goto(url)
        expect(page.locator("tbody tr").nth(14)).to_be_in_viewport(ratio=1)
    assert axe_violations(page) == []

    page.get_by_label("State", exact=True).select_option("awaiting_approval")
    expect(page).to_have_url("/change-requests/?state=awaiting_approval")
    expect(page.get_by_role("rowheader")).to_have_count(2)
    page.get_by_label("User", exact=True).press("j")
    expect(page.get_by_label("User", exact=True)).to_have_value("j")
    page.keyboard.press("Backspace")
    page.get_by_role("heading", level=1).click()
    for key, request in [("j", newer), ("ArrowDown", older), ("k", newer)]:
        page.keyboard.press(key)
        expect(page.get_by_role("link", name=request.label, exact=True)).to_be_focused()

    page.get_by_role("link", name="Start board review").click()
    expect(page.get_by_role("navigation", name="Board review")).to_contain_text("1 of 2")
    page.wait_for_load_state()
    page.keyboard.press("s")
    expect(page.get_by_role("navigation", name="Board review")).to_contain_text("2 of 2")
    page.get_by_role("button", name="Approve").click()
    expect(page.get_by_role("row", name=newer.label)).to_contain_text("Skipped")
    page.wait_for_load_state()
    page.keyboard.press("j")
    page.keyboard.press("Enter")
    expect(page.get_by_role("navigation", name="Board review")).to_contain_text("1 of 2")


def test_agenda_defaults_to_requests_awaiting_approval(world, as_):
    waiting, approved = world.request(), world.approve(world.request())
    client = as_("tom")
    assert get_position(client.get(START, follow=True)) == (waiting, 1, 1)
    assert get_position(client.get(START, {"state": "open"}, follow=True)) == (approved, 1, 2)
