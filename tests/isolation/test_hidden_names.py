"""Objects that span projects do not name the projects that the caller cannot see."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.actions.create_environment import create_environment
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.models import Membership
from releases.actions.add_quarantine import add_quarantine
from releases.actions.create_period import create_calendar_period
from releases.quarantine.lookup import find_version_quarantines
from tests import factories
from tests.support.api_clients import create_api_client


def until_tomorrow():
    return {"starts_at": timezone.now(), "ends_at": timezone.now() + timedelta(days=1)}


@pytest.fixture
def quarantine(world):
    return add_quarantine(
        world.version(), reason="It has a backdoor.", everywhere=True, by=factories.admin()
    )


def test_a_global_quarantine_hides_its_project_and_label(world, lena, quarantine):
    api = create_api_client(lena)
    (row,) = api.get("/api/v1/bars/").json()["results"]
    assert (row["project"], row["label"]) == ("", quarantine.digest[:19])
    assert row["reason"] == "It has a backdoor."
    assert api.get("/api/v1/bars/?project=payments").json()["results"] == []
    denied = api.post(f"/api/v1/bars/{quarantine.pk}/lift/", {"reason": "Fixed."})
    assert denied.status_code == 403
    assert "payments" not in denied.text.lower()
    (row,) = create_api_client(world.vera).get("/api/v1/bars/?project=payments").json()["results"]
    assert (row["project"], row["label"]) == ("payments", quarantine.label)


def test_quarantine_message_omits_label_from_other_project(lending, quarantine):
    version = factories.version(lending, "base", digest=quarantine.digest)
    (match,) = find_version_quarantines(version)
    assert match.sentence == "base 1.0.0 is quarantined: It has a backdoor."


def test_absences_list_only_delegates_in_visible_projects(world, lending, lena):
    admin = factories.admin()
    factories.member("sofia", lending)
    absence = create_absence(world.sofia, **until_tomorrow(), by=admin)
    for membership in Membership.objects.filter(user=world.sofia):
        assign_delegate(absence, membership, person=world.olga, by=admin)
    set_global_permissions(lena, permissions=["manage_people"], by=admin)
    api = create_api_client(lena)
    (row,) = api.get("/api/v1/absences/").json()["results"]
    ended = api.post(f"/api/v1/absences/{absence.pk}/end/").json()
    for document in (row, ended):
        assert [row["project"] for row in document["deputies"]] == ["lending"]
    assert ended["ended_at"]
    assert not Membership.objects.active().filter(user=world.olga).exists()


def test_a_shared_freeze_masks_environments_of_hidden_projects(world, lending, lena):
    create_environment(world.project, name="acquisition", tier="testing", by=factories.admin())
    freeze = create_calendar_period(
        "freeze",
        name="Migration",
        reason="New network.",
        environments=["acquisition", "staging"],
        **until_tomorrow(),
        by=factories.admin(),
    )
    url = f"/api/v1/freezes/{freeze.pk}/"
    assert create_api_client(lena).get(url).json()["environments"] == ["(hidden)", "staging"]
    assert create_api_client(world.vera).get(url).json()["environments"] == [
        "acquisition",
        "staging",
    ]


def test_removing_shared_freeze_does_not_name_hidden_project(world, lending, lena):
    factories.member("lena", lending, "release-manager")
    freeze = create_calendar_period(
        "freeze",
        name="Year end",
        reason="Closing.",
        projects=[world.project, lending],
        **until_tomorrow(),
        by=factories.admin(),
    )
    denied = create_api_client(lena).post(f"/api/v1/freezes/{freeze.pk}/lift/", {"reason": "Done."})
    assert (denied.status_code, denied.json()["permission"]) == (403, "manage_calendar")
    assert "payments" not in denied.text.lower()
