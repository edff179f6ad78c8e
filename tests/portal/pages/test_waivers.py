"""A waiver is given on the page of the request that a gate holds up, and stands in a register."""

from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from releases.models import Waiver
from tests.portal.pages.sample_project import FAILED
from tests.portal.pages.test_quarantine import said

WHY = "Nobody uses the page whose test fails."


@pytest.fixture
def failing(world):
    version = world.version()
    world.evidence(version, FAILED)
    return world.request(world.release(version, tested=False))


def typed(**changes):
    until = f"{timezone.now() + timedelta(days=3):%Y-%m-%dT%H:%M}"
    return {"gate": "tests", "reason": WHY, "expires_at": until, "artifact_version": "", **changes}


def test_a_gate_is_waived_on_the_request_s_page_and_everybody_who_signs_sees_it(failing, as_):
    page = reverse("portal:change-request", args=[failing.number])
    form = reverse("portal:waive", args=[failing.number])
    client = as_("rashid")
    assert form in said(client.get(page))
    assert "tests: " in said(client.get(form))
    assert client.post(form, typed(reason="")).status_code == 422
    assert client.post(form, typed(), follow=True).redirect_chain[-1][0] == page
    shown = said(as_("tom").get(page))
    assert "Waived by Rashid Haddad" in shown
    assert WHY in shown
    assert "The gate tests" in shown
    assert "Your waivers that end soon" in said(as_("rashid").get("/"))
    waiver = Waiver.objects.get()
    assert WHY in said(client.get(reverse("releases:waivers")))
    own = reverse("releases:waiver", args=[waiver.pk])
    assert "End the waiver" not in said(as_("tom").get(own))
    as_("rashid").post(reverse("releases:end-waiver", args=[waiver.pk]), {"reason": "Mended."})
    assert "Mended." in said(client.get(own))
    assert "Nothing is waived" in said(client.get(reverse("releases:waivers"), {"standing": "1"}))


def test_whoever_may_not_waive_gets_no_form_and_changes_nothing(failing, as_):
    page = reverse("portal:change-request", args=[failing.number])
    form = reverse("portal:waive", args=[failing.number])
    assert form not in said(as_("priya").get(page))
    assert as_("priya").get(form).status_code == 403
    assert as_("priya").post(form, typed()).status_code == 403
    assert as_("olga").get(form).status_code == 404
    assert not Waiver.objects.exists()
