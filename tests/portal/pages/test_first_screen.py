"""What needs attention comes first: risks, overtaken requests and the pending fix of a finding."""

from datetime import timedelta

import pytest
from django.db import transaction
from django.test import Client
from django.utils import timezone
from playwright.sync_api import expect

from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.models import Membership
from deployments.findings.fixes import find_pending_fixes
from deployments.findings.kinds.gate_regression import KIND as GATE_REGRESSION
from deployments.findings.transitions import open_finding
from models_registry.models import Finding
from releases.reasons import Notice
from releases.reasons.stored import REASON_FIELDS, set_reasons
from tests import factories


def test_overtaken_request_is_marked_in_the_inbox(world, as_):
    older, newer = world.request(), world.request()
    unrelated = world.request(world.release(world.version("worker")))
    world.approve(unrelated)
    assert "Overtaken" not in as_("tom").get("/").text
    world.deployed(world.request(environment=world.production))
    assert "Overtaken" not in as_("tom").get("/").text

    world.approve(newer)
    assert as_("tom").get("/").text.count(f"Overtaken by {newer.label}") == 1
    assert f"Overtaken: {newer.label}" in as_("tom").get(f"/change-requests/{older.label}/").text


@pytest.mark.reasons("overtaken")
def test_request_is_overtaken_by_a_deployed_release(world, as_):
    earlier_release = world.release()
    world.request()
    newer = world.deployed()
    world.request(earlier_release)
    assert as_("tom").get("/").text.count(f"Overtaken by {newer.label}") == 2


def test_automatic_rollback_is_announced_on_the_changes_tab_and_is_no_risk(world, as_):
    ci = factories.service_account(world.project).user
    request = world.request(world.release(world.version(by=ci)))
    for code, warns in ((Notice.AUTO_ROLLBACK, False), (Notice.UPCOMING_FREEZE, True)):
        set_reasons(request, [code()])
        request.save(update_fields=REASON_FIELDS)
        page = as_("tom").get(f"/change-requests/{request.label}/").text
        changes = as_("tom").get(f"/change-requests/{request.label}/?tab=changes").text
        assert (code.meaning in page, code.meaning in changes) == (warns, not warns)
        assert "This change has risks." not in page


def test_finding_links_to_the_requests_that_resolve_it(world, as_):
    deployed = world.deployed()
    version = deployed.release.artifact_versions.get()
    with transaction.atomic():
        for kind, place, facts in [
            ("changed_by_hand", "api", {"artifact": "payments-api"}),
            (GATE_REGRESSION.name, f"{version}: tests", {"change_request": deployed.number}),
            ("alert", "latency", {}),
        ]:
            open_finding(
                world.staging, kind, place=place, sentence="Wrong.", severity="high", facts=facts
            )
    drift, regression, alert = Finding.objects.order_by("pk")
    world.request(world.release(world.version("worker")))
    world.request(environment=world.production)
    world.reject(world.request())
    assert "Pending fix" not in as_("omar").get(f"/findings/{drift.pk}/").text

    revert, upgrade = world.request(deployed.release, kind="rollback"), world.request()
    assert find_pending_fixes(drift) == [upgrade, revert]
    assert find_pending_fixes(regression) == [upgrade]
    assert find_pending_fixes(alert) == [revert]
    assert (
        f'href="/change-requests/{revert.label}/"' in as_("omar").get(f"/findings/{drift.pk}/").text
    )


def test_approval_names_whom_a_delegate_acts_for(world, as_):
    vera, now = world.vera, timezone.now()
    absence = create_absence(
        world.sofia, starts_at=now, ends_at=now + timedelta(days=3), by=world.sofia
    )
    assign_delegate(
        absence, Membership.objects.get(user=world.sofia), person=vera, by=factories.admin()
    )
    request = world.approve(world.request(), "tom", "vera")
    text = as_("priya").get(f"/change-requests/{request.label}/").text
    assert text.count("as delegate for") == 1
    assert "as delegate for Sofia Marino" in text


def test_review_panel_reports_a_failure(world, as_):
    request = world.deployed(result="failed")
    text = as_("tom").get(f"/change-requests/{request.label}/").text
    assert f"{request.label} is failed" not in text
    assert f"{request.label} failed." in text


@pytest.mark.browser
@pytest.mark.slow
def test_first_screen_has_the_change_the_risks_and_the_approve_button(
    shared_world, page, live_server
):
    request, client = shared_world.request(), Client()
    client.force_login(shared_world.tom)
    cookie = {
        "name": "sessionid",
        "value": client.cookies["sessionid"].value,
        "url": live_server.url,
    }
    page.context.add_cookies([cookie])
    page.set_viewport_size({"width": 1440, "height": 900})
    page.goto(f"/change-requests/{request.label}/")
    approve = page.get_by_role("button", name="Approve", exact=True)
    for element in (
        page.locator("#cr-changes"),
        page.locator("#cr-risks"),
        page.locator("#cr-status"),
        approve,
    ):
        expect(element).to_be_in_viewport(ratio=1)
    passed = page.locator(".gh-gate", has_text="All tests passed")
    expect(passed).to_be_hidden()
    page.get_by_text("Passed gates").click()
    expect(passed).to_be_visible()
