"""A session that ends in the middle of something loses nothing silently."""

import re

import pytest
from django.test import Client
from django.urls import reverse
from playwright.sync_api import expect

from releases.models import ChangeRequest
from tests import factories


def test_whoever_was_signed_out_is_told_that_nothing_was_taken_in(world, client):
    request = world.request()
    answer = client.post(reverse("portal:approve", args=[request.number]), {"comment": "Fine."})
    assert answer.url.endswith("&unsent=1")
    text = client.get(answer.url).content.decode()
    assert "You had been signed out" in text
    assert "was not taken in" in text
    only_looked = client.get(reverse("portal:change-request", args=[request.number]))
    assert "You had been signed out" not in client.get(only_looked.url).content.decode()


def test_a_page_that_asks_again_by_itself_is_not_replaced_by_the_sign_in(world, client):
    request = world.request()
    for address in (reverse("portal:live", args=[request.number]), reverse("portal:live-inbox")):
        assert client.get(address, headers={"HX-Request": "true"}).status_code == 401
    assert client.get("/", headers={"HX-Request": "true"}).status_code == 401


@pytest.mark.browser
@pytest.mark.slow
def test_after_signing_in_again_the_text_is_back_in_the_form(shared_world, page, live_server):
    release = shared_world.release()

    def sign_in(username):
        page.fill("input[name=login]", username)
        page.fill("input[name=password]", factories.PASSWORD)
        page.press("input[name=password]", "Enter")

    page.goto("/projects/payments/change-requests/new/")
    sign_in("priya")
    page.select_option("select[name=release]", label=release.version)
    page.get_by_label("Reason").fill("A sentence that took a while.")
    page.context.clear_cookies(name="sessionid")
    page.get_by_role("button", name="Ask for it").click()
    expect(page.get_by_text("You had been signed out")).to_be_visible()
    sign_in("priya")
    expect(page.get_by_role("alert")).to_contain_text("This was not sent")
    expect(page.get_by_label("Reason")).to_have_value("A sentence that took a while.")
    assert not ChangeRequest.objects.exists()

    # The same session ends again, and somebody signs in beside: the open form goes on.
    page.context.clear_cookies(name="sessionid")
    client = Client()
    client.force_login(factories.person("priya"))
    cookies = [
        {"name": "sessionid", "value": client.cookies["sessionid"].value, "url": live_server.url},
        {"name": "csrftoken", "value": "x" * 32, "url": live_server.url},
    ]
    page.context.add_cookies(cookies)
    page.get_by_role("button", name="Ask for it").click()
    expect(page).to_have_url(re.compile("/change-requests/CR-"))


@pytest.mark.browser
@pytest.mark.slow
def test_somebody_else_does_not_find_what_was_typed(shared_world, page):
    shared_world.release()
    page.goto("/projects/payments/change-requests/new/")
    for username in ("priya", "tom"):
        page.fill("input[name=login]", username)
        page.fill("input[name=password]", factories.PASSWORD)
        page.press("input[name=password]", "Enter")
        if username == "priya":
            page.get_by_label("Reason").fill("Between us.")
            page.context.clear_cookies(name="sessionid")
            page.get_by_role("button", name="Ask for it").click()
    expect(page.get_by_label("Reason")).to_have_value("")
    page.goto("/")
    assert page.evaluate("sessionStorage.getItem('gatehouse-typed')") is None
