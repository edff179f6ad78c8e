"""Nobody removes or redirects the ServiceNow gate of a protected environment alone."""

import pytest

from catalog.actions.decide_config_change import approve_config_change
from catalog.models import ConfigChange
from integrations.notifications.actions.end_subscription import end_subscription
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.actions.update_subscription import update_subscription
from tests import factories
from tests.catalog.protection.helpers import proposed


@pytest.fixture
def site(cached_site, secrets):
    cached_site.protect()
    return cached_site


@pytest.fixture
def add(site, fake_api):
    def add(channel="servicenow-gate", **extra):
        fields = {"project": site.project, "by": site.admin, **extra}
        return subscribe(
            channel=channel, address=fake_api.url, secret="bot", events=["failed"], **fields
        )

    return add


def test_ending_the_gate_on_its_page_needs_a_second_person(site, add, client):
    gate = add()
    client.force_login(site.admin)
    response = client.post(f"/account/notifications/{gate.pk}/end/", follow=True)
    assert f"End subscription {gate.pk}: ServiceNow (approval gate)" in response.text
    gate.refresh_from_db()
    assert gate.ended_at is None
    approve_config_change(ConfigChange.objects.pending().get(), by=site.ada)
    gate.refresh_from_db()
    assert gate.ended_at


def test_redirecting_the_gate_needs_a_second_person(site, add):
    gate = add(environment=site.production)
    for changes in (
        {"address": f"{gate.address}/other"},
        {"secret": "other"},
        {"environment": site.staging},
        {"options": {"begins_in": "New"}},
    ):
        change = proposed(
            lambda changes=changes: update_subscription(gate.pk, changes, by=site.admin)
        )
        assert list(change.environments.all()) == [site.production]
    gate.refresh_from_db()
    assert (gate.secret, gate.environment, gate.options) == ("bot", site.production, {})
    approve_config_change(change, by=site.ada)
    gate.refresh_from_db()
    assert gate.options == {"begins_in": "New"}


def test_gate_for_all_projects_needs_a_second_person(site, add):
    admin = factories.admin()
    gate = add(project=None, by=admin)
    assert proposed(lambda: end_subscription(gate.pk, by=admin)).project is None


def test_other_changes_apply_immediately(site, add):
    update_subscription(add().pk, {"events": ["deployed"]}, by=site.admin)
    for subscription in (add("servicenow"), add(environment=site.staging)):
        assert end_subscription(subscription.pk, by=site.admin).ended_at
