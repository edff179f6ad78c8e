"""Waiving a gate from a blocked change request, and the list of waivers."""

from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from releases.models import Waiver
from tests.portal.pages.sample_project import FAILED
from tests.portal.pages.test_quarantine import page_text

REASON = "Nobody uses the page whose test fails."


@pytest.fixture
def failing(world):
    version = world.version()
    world.evidence(version, FAILED)
    return world.request(world.release(version, tested=False))


def waiver_data(request, **changes):
    until = f"{timezone.now() + timedelta(days=3):%Y-%m-%dT%H:%M}"
    return {
        "gate": "tests",
        "reason": REASON,
        "expires_at": until,
        "artifact_version": "",
        "statement_digest": request.statement.digest,
        **changes,
    }


def test_waiver_is_shown_to_approvers_and_can_be_revoked(failing, as_):
    page = reverse("portal:change-request", args=[failing.number])
    form = reverse("portal:waive", args=[failing.number])
    client = as_("rashid")
    assert form in page_text(client.get(page))
    assert "All tests passed: " in page_text(client.get(form))
    assert client.post(form, waiver_data(failing, reason="")).status_code == 422
    assert client.post(form, waiver_data(failing), follow=True).redirect_chain[-1][0] == page
    text = page_text(as_("tom").get(page))
    assert "Waived by Rashid Haddad" in text
    assert REASON in text
    assert "The gate tests" in text
    assert "Your expiring waivers" in page_text(as_("rashid").get("/"))
    waiver = Waiver.objects.get()
    assert REASON in page_text(client.get(reverse("releases:waivers")))
    waiver_url = reverse("releases:waiver", args=[waiver.pk])
    assert "Revoke waiver" not in page_text(as_("tom").get(waiver_url))
    as_("rashid").post(reverse("releases:end-waiver", args=[waiver.pk]), {"reason": "Mended."})
    assert "Mended." in page_text(client.get(waiver_url))
    assert "No waivers" in page_text(client.get(reverse("releases:waivers"), {"standing": "1"}))


def test_waiving_a_gate_requires_permission(failing, as_):
    page = reverse("portal:change-request", args=[failing.number])
    form = reverse("portal:waive", args=[failing.number])
    assert form not in page_text(as_("priya").get(page))
    assert as_("priya").get(form).status_code == 403
    assert as_("priya").post(form, waiver_data(failing)).status_code == 403
    assert as_("olga").get(form).status_code == 404
    assert not Waiver.objects.exists()


def test_form_without_a_digest_is_shown_again(failing, as_):
    url = reverse("portal:waive", args=[failing.number])
    response = as_("rashid").post(url, waiver_data(failing, statement_digest=""))
    assert response.status_code == 409
    assert failing.statement.digest in response.text
    assert not Waiver.objects.exists()


@pytest.mark.parametrize("has_digest", [True, False])
def test_api_warns_about_a_missing_digest(failing, as_, has_digest):
    body = {"gate": "tests", "reason": REASON, "expires_at": timezone.now() + timedelta(days=1)}
    body |= {"statement_digest": failing.statement.digest} if has_digest else {}
    url = f"/api/v1/change-requests/{failing.number}/waivers/"
    response = as_("rashid").post(url, body, content_type="application/json")
    assert response.status_code == 201
    assert bool(response.json()["warnings"]) != has_digest
