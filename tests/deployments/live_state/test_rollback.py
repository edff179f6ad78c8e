"""A rollback goes through policy and pins the environment until a user unpins it."""

import pytest
from django.test import Client

from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import get_system_user
from deployments.live_state.rollback import get_active_pin, roll_back
from releases.actions.reevaluate import reevaluate
from releases.actions.unpin import unpin_environment
from tests import factories
from tests.deployments.scenario import run
from tests.support.api_clients import create_api_client

PATH = "/api/v1/projects/payments/environments/staging/"


@pytest.fixture
def two_deployed(deployed, before):
    """Two versions deployed to staging in order."""
    version = deployed.version()
    assert run(deployed.request(version)).state == "succeeded"
    return [before, version]


@pytest.fixture
def rolled_back(deployed, two_deployed):
    """The request that rolled staging back to the first version."""
    priya = create_api_client(factories.person("priya"))
    response = priya.post(f"{PATH}rollback/", {"reason": "It fails."})
    assert response.status_code == 201, response.json()
    request = deployed.complete_dry_run(response.json()["number"])
    assert run(request).state == "succeeded"
    return request


def test_rollback_defaults_to_previous_release_and_pins_environment(
    deployed, two_deployed, rolled_back, api
):
    assert rolled_back.kind == "rollback"
    assert api.digests() == {two_deployed[0].digest}
    environment = create_api_client(factories.person("vera")).get(PATH).json()
    assert environment["pinned"]["change_request"] == rolled_back.number


def test_pinned_environment_blocks_promotions_until_unpinned(deployed, rolled_back):
    waiting = deployed.submit()
    assert waiting.state == "scheduled"
    assert "Unpin the environment" in waiting.held_by[0]
    for username, reason, error in (("vera", "x", NotPermitted), ("priya", " ", InvalidInput)):
        with pytest.raises(error):
            unpin_environment(deployed.staging, reason=reason, by=factories.person(username))
    unpin_environment(deployed.staging, reason="It is fixed.", by=factories.person("priya"))
    reevaluate(waiting.number, by=get_system_user())
    waiting.refresh_from_db()
    assert waiting.state == "queued"
    assert get_active_pin(deployed.staging) is None
    with pytest.raises(InvalidState):
        unpin_environment(deployed.staging, reason="Again.", by=factories.person("priya"))


def test_rollback_can_have_its_own_approval_rules(deployed, two_deployed):
    rule = {"name": "on-call", "title": "On call", "roles": ["release-manager"], "required": 1}
    deployed.policy("one-signs-back", rollback={"approvals": [rule]})
    request = roll_back(deployed.staging, reason="It fails.", by=factories.person("tom"))
    request = deployed.complete_dry_run(request.number)
    assert request.state == "awaiting_approval"
    assert [rule["name"] for rule in request.rules] == ["on-call"]
    assert deployed.submit().state in {"queued", "scheduled"}


def test_first_release_cannot_be_rolled_back(deployed):
    with pytest.raises(InvalidState):
        roll_back(deployed.staging, reason="x", by=factories.person("priya"))


def test_rollback_form_requires_reason(deployed, two_deployed):
    browser = Client()
    browser.force_login(factories.person("priya"))
    url = "/projects/payments/environments/staging/"
    assert "Roll back to" in browser.get(url).content.decode()
    invalid = browser.post(f"{url}rollback/", {"reason": ""})
    assert invalid.status_code == 422
    response = browser.post(f"{url}rollback/", {"reason": "It fails."})
    assert response["Location"].startswith("/change-requests/")


def test_users_who_can_unpin_are_named_and_get_a_task(deployed, rolled_back, client):
    developer, manager = factories.person("tom"), factories.person("priya")
    with pytest.raises(NotPermitted, match=r"permission to unpin .* Ask .*Priya Raman"):
        unpin_environment(deployed.staging, reason="Fixed.", by=developer)
    client.force_login(developer)
    assert "to unpin it." in client.get("/projects/payments/environments/staging/").text
    assert "Pinned environments" not in client.get("/").text
    client.force_login(manager)
    assert "Pinned environments" in client.get("/").text
    unpin_environment(deployed.staging, reason="Fixed.", by=manager)
    assert "Pinned environments" not in client.get("/").text
