"""Adding absences, and how they appear on project and change request pages."""

from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from catalog.actions.end_membership import end_membership
from catalog.models import Absence
from tests import factories
from tests.portal.pages.test_quarantine import page_text
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core


def absence_form(start_days, end_days):
    now = timezone.now()
    times = {
        "starts_at": now + timedelta(days=start_days),
        "ends_at": now + timedelta(days=end_days),
    }
    return {name: f"{at:%Y-%m-%dT%H:%M}" for name, at in times.items()}


def test_absence_is_shown_and_can_have_a_delegate(world, as_):
    create_url, own_absences_url = (
        reverse("catalog:announce-absence"),
        reverse("catalog:my-absences"),
    )
    assert as_("sofia").post(create_url, absence_form(2, 1)).status_code == 422
    assert as_("sofia").post(create_url, absence_form(-1, 5)).status_code == 302
    assert "no other user has this role" in page_text(as_("sofia").get(own_absences_url))
    request = world.request()
    page = reverse("portal:change-request", args=[request.number])
    assert "Sofia Marino (away until" in page_text(as_("tom").get(page))
    project_absences_url = reverse("catalog:project-absences", args=["payments"])
    assert "Sofia Marino" in page_text(as_("tom").get(project_absences_url))
    assert "Assign delegate" not in page_text(as_("tom").get(project_absences_url))
    assert "Assign delegate" in page_text(as_("oskar").get(project_absences_url))
    absence = Absence.objects.get()
    role = absence.person.memberships.get().pk
    data = {"role": f"{absence.pk}-{role}", "person": "Vera Novak"}
    url = reverse("catalog:name-deputy", args=["payments"])
    assert as_("tom").post(url, data).status_code == 403
    assert as_("oskar").post(url, {**data, "person": "no.body"}).status_code == 422
    assert as_("oskar").post(url, data).status_code == 302
    assert "Vera Novak</strong> is the delegate" in page_text(as_("tom").get(project_absences_url))
    end = reverse("catalog:end-absence", args=[absence.pk])
    assert as_("tom").post(end).status_code == 404
    assert as_("sofia").post(end).status_code == 302
    assert "No absences" in page_text(as_("tom").get(project_absences_url))


@pytest.mark.parametrize("successor", ["tom", "vera"])
def test_removed_delegate_can_be_replaced(world, as_, successor):
    as_("sofia").post(reverse("catalog:announce-absence"), absence_form(-1, 5))
    absence = Absence.objects.get()
    role = {"role": f"{absence.pk}-{absence.person.memberships.get().pk}"}
    url = reverse("catalog:name-deputy", args=["payments"])
    as_("oskar").post(url, role | {"person": "vera"})
    end_membership(absence.deputies.get().membership, by=factories.person("oskar"))

    page = as_("oskar").get(reverse("catalog:project-absences", args=["payments"]))
    assert "is the delegate." not in page_text(page)
    assert "is the delegate." not in page_text(as_("sofia").get(reverse("catalog:my-absences")))
    assert as_("oskar").post(url, role | {"person": successor}).status_code == 302
    assert absence.deputies.last().membership.ended_at is None

    api = create_api_client(factories.person("sofia"))
    delegates = api.post(f"/api/v1/absences/{absence.pk}/end/").json()["deputies"]
    assert [row["person"] for row in delegates] == [successor]


def test_absences_can_be_managed_through_the_api(world):
    sofia, oskar, olga = (
        create_api_client(factories.person(name)) for name in ("sofia", "oskar", "olga")
    )
    now = timezone.now()
    body = {"starts_at": now.isoformat(), "ends_at": (now + timedelta(days=3)).isoformat()}
    created = sofia.post("/api/v1/absences/", body)
    assert created.status_code == 201, created.content
    url = f"/api/v1/absences/{created.json()['id']}/"
    role = factories.person("sofia").memberships.get().pk
    delegated = oskar.post(f"{url}deputies/", {"membership": role, "person": "vera"})
    assert delegated.json()["deputies"][0]["role"] == "security"
    assert len(oskar.get("/api/v1/absences/").json()["results"]) == 1
    assert olga.get("/api/v1/absences/").json()["results"] == []
    assert olga.post(f"{url}end/").status_code == 404
    assert oskar.post(f"{url}end/").status_code == 403
    assert sofia.post(f"{url}end/").json()["ended_at"]
