"""Approval pages in Chromium: workflow, accessibility and live updates."""

import re
from datetime import timedelta

import pytest
from django.test import Client
from django.utils import timezone
from playwright.sync_api import expect

from assurance.access.actions.open_review import open_access_review
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.runner.deploy import run_deployment
from portal.change_requests.tabs import TAB_NAMES
from releases.actions.create_period import create_calendar_period
from releases.models import ChangeRequest
from tests import factories
from tests.support.browser import axe_violations, find_page_problems
from tests.support.suites import sample

pytestmark = [pytest.mark.browser, pytest.mark.slow]

DESKTOP = {"width": 1440, "height": 900}
PHONE = {"width": 390, "height": 844}


@pytest.fixture
def sign_in(page, live_server):
    """Return a function that signs the browser in as a user, bypassing the sign-in form."""

    def sign_in_as(username, size=DESKTOP):
        client = Client()
        client.force_login(factories.person(username))
        cookie = client.cookies["sessionid"].value
        page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
        page.set_viewport_size(size)
        return page

    return sign_in_as


@pytest.fixture
def waiting(shared_world):
    running = shared_world.deployed()
    assert running.state == "deployed"
    return shared_world.request()


def open_request(page, change_request):
    page.goto(f"/change-requests/{change_request.label}/")


@pytest.mark.drill
def test_auditor_pages_are_accessible(shared_world, waiting, sign_in):
    review = open_access_review(
        shared_world.project, owner=factories.person("oskar"), by=factories.admin()
    )
    page = sign_in("oskar")
    urls = [
        "/audit/change-report/?filtered=1",
        "/audit/compliance/",
        "/audit/compliance/soc2/CC8.1/",
        "/audit/compliance/soc2/CC6.4/",
        "/audit/compliance/iso27001/A.5.3/",
        "/access-reviews/",
        "/projects/payments/access/",
        f"/access-reviews/{review.pk}/",
    ]
    assert find_page_problems(page, urls) == []


@pytest.mark.drill
def test_project_pages_are_accessible(shared_world, waiting, sign_in):
    shared_world.reject(shared_world.request())
    version = waiting.release.items.get().artifact_version_id
    page = sign_in("priya")
    urls = [
        "/",
        "/projects/",
        "/projects/payments/",
        "/projects/payments/change-requests/",
        "/projects/payments/change-requests/new/",
        "/projects/payments/releases/",
        f"/projects/payments/releases/{waiting.release.version}/",
        "/projects/payments/new-release/",
        "/projects/payments/artifacts/",
        f"/artifact-versions/{version}/",
        "/projects/payments/environments/staging/",
        *(f"/change-requests/{waiting.label}/?tab={tab}" for tab in TAB_NAMES),
        "/search/?q=2026",
    ]
    assert find_page_problems(page, urls) == []


@pytest.mark.parametrize("size", sample([DESKTOP, PHONE], [PHONE]), ids=["desktop", "phone"])
def test_user_approves_from_the_inbox(size, shared_world, waiting, sign_in):
    shared_world.approve(waiting, "tom")
    page = sign_in("sofia", size)
    page.goto("/")
    page.get_by_role("link", name=re.compile("Review")).click()
    expect(page.get_by_role("heading", name="Your review")).to_be_visible()
    page.locator("#decision").get_by_label("Comment").fill("Read the diff.")
    assert axe_violations(page) == []
    page.get_by_role("button", name="Approve").click()
    expect(page.get_by_text("All approval rules are met: ")).to_be_visible()
    expect(page.get_by_text("Read the diff.").first).to_be_visible()
    assert axe_violations(page) == []
    waiting.refresh_from_db()
    assert waiting.state == "queued"


@pytest.mark.parametrize("size", sample([DESKTOP, PHONE], [DESKTOP]), ids=["desktop", "phone"])
def test_rejection_requires_a_reason_and_is_final(size, waiting, sign_in):
    page = sign_in("sofia", size)
    open_request(page, waiting)
    page.get_by_role("button", name="Reject", exact=True).click()
    expect(page.get_by_role("alert")).to_contain_text("Enter a reason for the rejection")
    assert axe_violations(page) == []
    page.locator("#decision").get_by_label("Comment").fill("Not before the audit.")
    page.get_by_role("button", name="Reject", exact=True).click()
    expect(page.get_by_text("Rejected by Sofia Marino")).to_be_visible()
    assert axe_violations(page) == []
    assert ChangeRequest.objects.get(pk=waiting.pk).state == "rejected"


def test_page_follows_the_deployment_without_a_reload(shared_world, waiting, sign_in):
    page = sign_in("sofia")
    open_request(page, waiting)
    page.locator("#decision").get_by_label("Comment").fill("half a sen")
    shared_world.approve(waiting, "tom")
    expect(page.locator(".gh-signature", has_text="Tom Becker")).to_contain_text("Approved")
    expect(page.locator("#decision").get_by_label("Comment")).to_have_value("half a sen")
    shared_world.approve(waiting, "sofia")
    run_deployment(waiting.number, worker="celery@one")
    expect(page.get_by_role("heading", name="Deployment")).to_be_visible()
    expect(page.locator("#cr-state")).to_contain_text("Deploying")
    deployment = waiting.deployments.get()
    submit_manual_result(deployment.pk, result="succeeded", comment="", by=shared_world.omar)
    expect(page.locator("#cr-state")).to_contain_text("Deployed")
    expect(page.locator("#cr-decision")).to_contain_text("Review closed")
    expect(page.locator("#cr-live")).not_to_have_attribute("hx-trigger", re.compile("."))
    assert axe_violations(page) == []


def test_user_can_approve_with_the_keyboard(waiting, sign_in):
    page = sign_in("sofia")
    open_request(page, waiting)
    page.locator("#decision").get_by_label("Comment").focus()
    page.keyboard.type("By hand.")
    page.keyboard.press("Tab")
    page.keyboard.press("Enter")
    expect(page.get_by_text("More approvals are required.")).to_be_visible()


def test_filter_updates_the_list_in_place(shared_world, waiting, sign_in):
    page = sign_in("sofia")
    page.goto("/projects/payments/change-requests/")
    expect(page.get_by_role("rowheader")).to_have_count(2)
    page.get_by_label("State").select_option("awaiting_approval")
    expect(page.get_by_role("rowheader")).to_have_count(1)
    expect(page).to_have_url(re.compile("state=awaiting_approval"))


def test_mobile_calendar_starts_with_today(shared_world, sign_in):
    details = {"name": "Year end", "reason": "The books are closed."}
    since, priya = timezone.now() - timedelta(days=40), factories.person("priya")
    create_calendar_period(
        "freeze", **details, starts_at=since, projects=[shared_world.project], by=priya
    )
    page = sign_in("priya", PHONE)
    page.goto("/calendar/")
    today = page.locator(".gh-day-today")
    expect(today).to_contain_text("Year end")
    days = page.locator(".gh-day").all()
    assert today.bounding_box()["y"] == min(day.bounding_box()["y"] for day in days)


def test_long_window_name_does_not_overflow_the_calendar(shared_world, sign_in):
    midnight = timezone.now().replace(hour=0, minute=0, second=0, microsecond=0)
    times = {"starts_at": midnight + timedelta(hours=7), "ends_at": midnight + timedelta(hours=27)}
    details = {
        "name": "Outside the nightly batch of all the branches",
        "reason": "It is busy then.",
    }
    scope = {"projects": [shared_world.project], "by": factories.person("priya")}
    create_calendar_period("window", **details, **times, **scope, recurrence="FREQ=DAILY")
    page = sign_in("priya")
    page.goto("/calendar/")
    assert page.evaluate("document.documentElement.scrollWidth - window.innerWidth") <= 0


@pytest.mark.parametrize("size", sample([DESKTOP, PHONE], [PHONE]), ids=["desktop", "phone"])
def test_approval_of_an_older_release_warns_about_undoing_a_hotfix(shared_world, sign_in, size):
    shared_world.deployed()
    tonight = timezone.now() + timedelta(hours=8)
    release = shared_world.request(not_before=tonight)
    shared_world.approve(release, "tom")
    page = sign_in("sofia", size)
    open_request(page, release)
    hotfix = shared_world.deployed().release.items.get().artifact_version

    page.get_by_role("button", name="Approve").click()
    expect(page.get_by_text("Your review was not saved")).to_be_visible()
    expect(
        page.get_by_text(f"Since your review, the deployed versions (now {hotfix})")
    ).to_be_visible()
    expect(page.get_by_text("This is a downgrade")).to_be_visible()
    assert axe_violations(page) == []

    page.get_by_role("button", name="Approve").click()
    expect(page.get_by_text("More approvals are required")).to_be_visible()
    release.refresh_from_db()
    assert release.state == "awaiting_approval"  # Tom approved the previous statement
