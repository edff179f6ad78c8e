"""An expired session does not silently discard form input."""

import re

import pytest
from django.test import Client
from django.urls import reverse
from playwright.sync_api import expect

from releases.models import ChangeRequest
from tests import factories


def test_sign_in_page_warns_that_the_form_was_not_saved(world, client):
    request = world.request()
    response = client.post(reverse("portal:approve", args=[request.number]), {"comment": "Fine."})
    assert response.url.endswith("&unsent=1")
    text = client.get(response.url).content.decode()
    assert "Your session has ended" in text
    assert "Your changes were not saved" in text
    get_response = client.get(reverse("portal:change-request", args=[request.number]))
    assert "Your session has ended" not in client.get(get_response.url).content.decode()


def test_htmx_request_gets_401_instead_of_a_redirect(world, client):
    request = world.request()
    for url in (reverse("portal:live", args=[request.number]), reverse("portal:live-inbox")):
        assert client.get(url, headers={"HX-Request": "true"}).status_code == 401
    assert client.get("/", headers={"HX-Request": "true"}).status_code == 401


@pytest.mark.browser
@pytest.mark.slow
def test_form_input_is_restored_after_signing_in_again(shared_world, page, live_server):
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
    page.get_by_role("button", name="Submit request").click()
    expect(page.get_by_text("Your session has ended")).to_be_visible()
    sign_in("priya")
    expect(page.get_by_role("alert")).to_contain_text(
        "The form was not submitted because your session ended"
    )
    expect(page.get_by_label("Reason")).to_have_value("A sentence that took a while.")
    assert not ChangeRequest.objects.exists()

    # The session ends again and the user signs in from another tab. The open form still works.
    page.context.clear_cookies(name="sessionid")
    client = Client()
    client.force_login(factories.person("priya"))
    cookies = [
        {"name": "sessionid", "value": client.cookies["sessionid"].value, "url": live_server.url},
        {"name": "csrftoken", "value": "x" * 32, "url": live_server.url},
    ]
    page.context.add_cookies(cookies)
    page.get_by_role("button", name="Submit request").click()
    expect(page).to_have_url(re.compile("/change-requests/CR-"))


@pytest.mark.browser
@pytest.mark.slow
def test_form_input_is_not_restored_for_another_user(shared_world, page):
    shared_world.release()
    page.goto("/projects/payments/change-requests/new/")
    for username in ("priya", "tom"):
        page.fill("input[name=login]", username)
        page.fill("input[name=password]", factories.PASSWORD)
        page.press("input[name=password]", "Enter")
        if username == "priya":
            page.get_by_label("Reason").fill("Between us.")
            page.context.clear_cookies(name="sessionid")
            page.get_by_role("button", name="Submit request").click()
    expect(page.get_by_label("Reason")).to_have_value("")
    page.goto("/")
    assert page.evaluate("sessionStorage.getItem('gatehouse-typed')") is None
