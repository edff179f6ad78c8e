"""Who may review a break-glass."""

from types import SimpleNamespace

from django.utils import timezone

from audit.models import Event
from deployments.admission.models import BreakGlass
from tests.factories import admin, person
from tests.releases.approvals.duties.helpers import delegate
from tests.support.api_clients import create_api_client

URL = "/api/v1/projects/payments/environments/staging/enforcement/review/"


def test_person_who_broke_glass_and_their_delegate_cannot_review(cached_scenario):
    row = BreakGlass.objects.create(environment=cached_scenario.staging, ended_at=timezone.now())
    delegate(SimpleNamespace(admin=admin()), person("priya"), "release-manager", person("vera"))

    def review(username, bypassed_by):
        body = {"break_glass": row.pk, "outcome": "accepted", "notes": "It was needed."}
        return create_api_client(person(username)).post(URL, {**body, "bypassed_by": bypassed_by})

    for name in ("Priya", "priya raman", "priya@example.com"):
        assert "you bypassed enforcement" in review("priya", name).json()["detail"]
    assert "you are a delegate" in review("vera", "priya").json()["detail"]
    assert review("rashid", " ").status_code == 400
    assert review("rashid", "priya").status_code == 200
    assert Event.objects.filter(type="admission.break_glass_reviewed").count() == 1
