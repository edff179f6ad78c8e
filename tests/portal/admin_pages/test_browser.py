"""Administration pages in Chromium.

Checks accessibility and horizontal overflow at both widths and in both themes, and the features
that need a browser: dialogs, in-place filters, suggestions and copying a token.
"""

import re

import pytest
from django.urls import reverse
from playwright.sync_api import expect

from assurance.destinations.actions.create import create_destination
from audit.models import Event
from audit.streaming.models import DeadLetter, Destination
from audit.streaming.spec import DestinationSpec
from catalog.actions.confirm_erasure import confirm_erasure
from catalog.actions.erase_user import erase_user
from catalog.actions.place_legal_hold import place_legal_hold
from catalog.actions.request_erasure import request_erasure
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.models import ApiToken, Membership
from releases.models import Policy
from tests import factories
from tests.portal.admin_pages.test_common_behavior import get_page_urls
from tests.support.browser import axe_violations, find_page_problems

pytestmark = [pytest.mark.browser, pytest.mark.slow]


@pytest.fixture
def signed_in(page, live_server, client):
    """Return a function that signs in as a sample user and returns the browser page."""

    def sign_in(username):
        user = factories.admin() if username == "admin" else factories.person(username)
        client.force_login(user, backend="django.contrib.auth.backends.ModelBackend")
        session = client.cookies["sessionid"].value
        page.context.add_cookies([{"name": "sessionid", "value": session, "url": live_server.url}])
        return page

    return sign_in


def get_all_urls():
    yield from get_page_urls()
    event = Event.objects.filter(type="catalog.membership_given").last()
    yield reverse("audit:event", args=[event.pk])
    yield reverse("audit:events") + "?text=role&order=log&since=2020-01-01"
    yield reverse("audit:events") + "?person=nobody"
    yield reverse("releases:compare-policy", args=["standard"]) + "?old=1&new=2"
    yield from destinations()
    yield from personal_data()


def destinations():
    """Create a streaming destination with an undelivered event, and yield the destination URLs."""
    spec = DestinationSpec(name="siem", kind="file", file_name="audit.jsonl")
    destination_id = create_destination(spec, by=factories.admin()).pk
    Destination.objects.filter(pk=destination_id).update(next_index=9)
    DeadLetter.objects.create(
        destination_id=destination_id,
        origin="",
        index=7,
        event_type="tests.plain",
        reason="No.",
        tries=3,
    )
    yield reverse("audit:destinations")
    yield reverse("audit:destination", args=[destination_id])
    yield reverse("audit:destination-change", args=[destination_id])
    yield reverse("audit:destination-new", args=["webhook"])
    yield reverse("audit:destination-new", args=["syslog"])


def personal_data():
    """Create a finished erasure, an unconfirmed erasure and a legal hold, and yield their URLs."""
    admin, vera = factories.admin(), factories.person("vera")
    vera = set_global_permissions(vera, permissions=["manage_privacy"], by=admin)
    finished = request_erasure(factories.person("jonas"), basis="not_needed", by=vera)
    confirm_erasure(finished.pk, by=admin)
    erase_user(finished.pk)
    unconfirmed = request_erasure(factories.person("petra"), basis="objected", by=vera)
    place_legal_hold(kind="project", about="payments", reason="Matter 12/26.", by=vera)
    yield reverse("catalog:privacy")
    yield reverse("catalog:erasure", args=[finished.pk])
    yield reverse("catalog:erasure", args=[unconfirmed.pk])


@pytest.mark.drill
@pytest.mark.timeout(1800)  # `make drills` runs axe twelve times as often
def test_pages_are_accessible_and_do_not_overflow(sample_objects, signed_in):
    assert find_page_problems(signed_in("admin"), get_all_urls()) == []


def test_role_is_removed_after_confirmation(sample_objects, signed_in):
    tom = Membership.objects.get(user__username="tom", project=sample_objects)
    page = signed_in("oskar")
    page.goto(reverse("catalog:project-members", args=["payments"]))
    page.get_by_role("row", name="Tom Becker").get_by_role("button", name="Remove role").click()
    dialog = page.get_by_role("dialog", name="Remove the Developer role from Tom Becker?")
    assert axe_violations(page) == []
    dialog.get_by_role("button", name="Remove role").click()
    expect(page.locator("#gh-messages")).to_contain_text(
        "Removed the role Developer in Payments from Tom Becker"
    )
    tom.refresh_from_db()
    assert tom.ended_at


def test_suggested_user_can_be_assigned_a_role(sample_objects, signed_in):
    factories.person("olga")
    page = signed_in("oskar")
    page.goto(reverse("catalog:project-members", args=["payments"]))
    field = page.get_by_label("User or service account")
    suggestions = field.get_attribute("list")
    assert page.locator(f"#{suggestions} option[value=olga]").inner_text() == "Olga Petrova"
    field.fill("olga")
    page.get_by_label("Role", exact=True).select_option(label="Viewer")
    page.get_by_label("staging").check()
    page.get_by_role("button", name="Assign role").click()
    expect(page.get_by_role("row", name="Olga Petrova")).to_contain_text("staging")


def test_a_token_is_issued_and_can_be_copied(sample_objects, signed_in):
    page = signed_in("tom")
    page.goto(reverse("catalog:my-tokens"))
    page.get_by_label("Token name").fill("my scripts")
    page.get_by_label("Read", exact=True).check()
    page.get_by_role("button", name="Create token").click()
    token = page.locator(".gh-token code")
    expect(token).to_have_text(re.compile(r"gh_[\w-]{43}"))
    assert axe_violations(page) == []
    assert ApiToken.objects.filter(user__username="tom", name="my scripts").exists()
    page.goto(reverse("catalog:my-tokens"))
    expect(token).to_have_count(0)


def test_events_are_replayed_after_confirmation(sample_objects, signed_in):
    [_, url, *_] = destinations()
    page = signed_in("admin")
    page.set_viewport_size({"width": 390, "height": 900})
    page.goto(url)
    page.get_by_role("button", name="Replay events…").click()
    dialog = page.get_by_role("dialog", name="Replay events to this destination?")
    assert axe_violations(page) == []
    dialog.get_by_label("From entry").fill("4")
    dialog.get_by_role("button", name="Replay events").click()
    expect(page.locator("#gh-messages")).to_contain_text("Replaying the audit log from entry 4")
    assert Destination.objects.get().next_index == 4


def test_the_log_is_filtered_in_place(sample_objects, signed_in):
    page = signed_in("audrey")
    page.goto(reverse("audit:events"))
    page.evaluate("document.getElementById('found').dataset.stale = 'yes'")
    page.get_by_role("searchbox", name="Search", exact=True).fill("vera")
    page.get_by_role("searchbox", name="Search", exact=True).press("Tab")
    expect(page.locator("#found:not([data-stale])")).to_contain_text("Vera Novak")
    expect(page.locator("#found tbody tr")).to_have_count(1)
    page.locator("#found [data-row-link]").click()
    expect(page.get_by_role("heading", level=1)).to_contain_text(
        "assigned Vera Novak the role viewer"
    )


def test_policy_can_be_created_published_and_activated(sample_objects, signed_in):
    page = signed_in("admin")
    page.goto(reverse("releases:new-policy"))
    page.get_by_label("Name").fill("services")
    page.get_by_label("Title").fill("Services")
    page.get_by_role("button", name="Create policy").click()
    page.get_by_text("Edit as JSON").click()
    document = page.get_by_role("textbox", name="Document")
    good = document.input_value()
    document.fill(good.replace('"security"]', '"wizard"]'))
    page.get_by_role("button", name="Save draft").click()
    error = page.get_by_role("alert")
    expect(error).to_contain_text("$.approvals[1].roles[0]")
    expect(error).to_be_focused()
    assert axe_violations(page) == []
    document.fill(good)
    page.get_by_role("button", name="Save draft").click()
    page.get_by_role("button", name="Publish").click()
    page.get_by_role("dialog").get_by_role("button", name="Publish").click()
    page.get_by_label("Environment", exact=True).select_option(label="Payments, production")
    page.get_by_role("button", name="Activate").click()
    expect(page.locator("#gh-messages")).to_contain_text(
        "services v1 is now active in Payments production"
    )
    assert Policy.objects.get(name="services").versions.get().activations.count() == 1


def test_rule_with_condition_and_gate_are_added_in_forms(policy, signed_in):
    page = signed_in("admin")
    page.goto(reverse("releases:edit-policy", args=["standard"]))
    page.get_by_role("button", name="For changes").click()
    page.get_by_label("Title").fill("Database owner")
    page.get_by_label("Operator").check()
    page.get_by_label("When these paths change").fill("migrations/**")
    assert axe_violations(page) == []
    page.get_by_role("button", name="Apply and keep editing").click()
    page.get_by_role("button", name="Add: Model quality").click()
    page.get_by_role("textbox", name="Floor").fill("0.85")
    assert axe_violations(page) == []
    page.get_by_role("button", name="Save draft").click()
    expect(page.locator("main")).to_contain_text("when migrations/** changes")
    expect(page.locator("main")).to_contain_text("at least 0.85")
