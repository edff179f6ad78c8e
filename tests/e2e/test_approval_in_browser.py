"""An approver's workflow in Chromium: sign in, review, approve and follow the deployment."""

import re

import pytest
from playwright.sync_api import expect

from catalog.models import User
from tests.e2e.company import Company
from tests.factories import PASSWORD
from tests.support.browser import axe_violations
from tests.support.suites import sample

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.slow]


@pytest.fixture
def company(live_server, live_worker, sandbox_cluster):
    company = Company(live_server.url, sandbox_cluster.url)
    yield company.set_up()
    company.close()


def sign_in(page, username):
    user = User.objects.get(username=username)
    user.set_password(PASSWORD)
    user.save(update_fields=["password"])
    page.goto("/accounts/login/")
    page.fill("input[name=login]", username)
    page.fill("input[name=password]", PASSWORD)
    page.press("input[name=password]", "Enter")


@pytest.mark.parametrize("width", sample([1440, 390], in_ci=[1440]))
def test_approver_reviews_approves_and_follows_deployment(company, page, width):
    page.set_viewport_size({"width": width, "height": 900})
    release = company.release("1.0.0")
    company.bind()
    number = company.submit(release, "staging")["number"]
    company.approve(number, "tom")

    sign_in(page, "sofia")
    expect(page.get_by_role("heading", level=1)).to_have_text("Inbox")
    assert axe_violations(page) == []
    page.get_by_role("link", name=re.compile("Review")).first.click()

    expect(page).to_have_url(re.compile(f"/change-requests/(CR-)?{number}/"))
    expect(page.get_by_text("payments-api", exact=False).first).to_be_visible()
    page.locator("#passed-gates > summary").click()
    expect(page.get_by_text("All tests passed").first).to_be_visible()
    assert axe_violations(page) == []

    page.locator("textarea[name=comment]:visible").first.fill("The scan is clean.")
    page.get_by_role("button", name="Approve").click()
    # The page follows the deployment without a reload.
    expect(page.get_by_text(re.compile("^Deployed$")).first).to_be_visible(timeout=30_000)
    expect(page.get_by_text("The scan is clean.").first).to_be_visible()
    assert axe_violations(page) == []
    assert company.running("payments-staging") == {image["digest"] for image in release["images"]}


def test_author_sees_why_they_cannot_approve(company, page):
    release = company.release("1.0.0")
    company.bind()
    number = company.submit(release, "staging")["number"]
    sign_in(page, "dana")
    page.goto(f"/change-requests/CR-{number}/")
    expect(page.get_by_text(re.compile("authored a commit")).first).to_be_visible()
    expect(page.get_by_role("button", name="Approve")).to_have_count(0)
