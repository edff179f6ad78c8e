"""An absence is announced on a page of one's own, and shown where it matters."""

from datetime import timedelta

from django.urls import reverse
from django.utils import timezone

from catalog.models import Absence
from tests.portal.pages.test_quarantine import said


def typed(begins, ends):
    now = timezone.now()
    moments = {"starts_at": now + timedelta(days=begins), "ends_at": now + timedelta(days=ends)}
    return {name: f"{at:%Y-%m-%dT%H:%M}" for name, at in moments.items()}


def test_an_absence_shows_who_can_sign_instead_and_takes_a_deputy(world, as_):
    announce, mine = reverse("catalog:announce-absence"), reverse("catalog:my-absences")
    assert as_("sofia").post(announce, typed(2, 1)).status_code == 422
    assert as_("sofia").post(announce, typed(-1, 5)).status_code == 302
    assert "nobody else has this role" in said(as_("sofia").get(mine))
    request = world.request()
    page = reverse("portal:change-request", args=[request.number])
    assert "Sofia Marino (away until" in said(as_("tom").get(page))
    there = reverse("catalog:project-absences", args=["payments"])
    assert "Sofia Marino" in said(as_("tom").get(there))
    assert "Name a deputy" not in said(as_("tom").get(there))
    assert "Name a deputy" in said(as_("oskar").get(there))
    absence = Absence.objects.get()
    role = absence.person.memberships.get().pk
    wanted = {"role": f"{absence.pk}-{role}", "person": "Vera Novak"}
    address = reverse("catalog:name-deputy", args=["payments"])
    assert as_("tom").post(address, wanted).status_code == 403
    assert as_("oskar").post(address, {**wanted, "person": "no.body"}).status_code == 422
    assert as_("oskar").post(address, wanted).status_code == 302
    assert "Vera Novak</strong> stands in" in said(as_("tom").get(there))
    end = reverse("catalog:end-absence", args=[absence.pk])
    assert as_("tom").post(end).status_code == 404
    assert as_("sofia").post(end).status_code == 302
    assert "Everybody is there" in said(as_("tom").get(there))


def test_absences_are_announced_and_read_over_the_api(world):
    from tests import factories  # noqa: PLC0415 -- needs Django
    from tests.support.api_clients import client_of  # noqa: PLC0415 -- needs Django

    sofia, oskar, olga = (client_of(factories.person(name)) for name in ("sofia", "oskar", "olga"))
    now = timezone.now()
    body = {"starts_at": now.isoformat(), "ends_at": (now + timedelta(days=3)).isoformat()}
    made = sofia.post("/api/v1/absences/", body)
    assert made.status_code == 201, made.content
    address = f"/api/v1/absences/{made.json()['id']}/"
    role = factories.person("sofia").memberships.get().pk
    named = oskar.post(f"{address}deputies/", {"membership": role, "person": "vera"})
    assert named.json()["deputies"][0]["role"] == "security"
    assert len(oskar.get("/api/v1/absences/").json()["results"]) == 1
    assert olga.get("/api/v1/absences/").json()["results"] == []
    assert olga.post(f"{address}end/").status_code == 404
    assert oskar.post(f"{address}end/").status_code == 403
    assert sofia.post(f"{address}end/").json()["ended_at"]
