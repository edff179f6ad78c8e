"""A promotion does not overtake a rollback or an emergency change that is being checked."""

import pytest

from deployments.lifecycle.queue import find_unclaimed_requests
from deployments.live_state.rollback import roll_back
from releases.actions.submit import submit
from releases.actions.withdraw import withdraw
from releases.api.change_request_queries import fetch_request_status
from releases.changes.list_rows import get_change_request_url
from releases.clearance import check_clearance
from tests import factories
from tests.deployments.scenario import run


@pytest.fixture
def promotion(scenario, api):
    """A queued promotion, after two deployments to the sandbox cluster."""
    scenario.on_cluster(api.url)
    scenario.bind()
    for _ in range(2):
        assert run(scenario.request()).state == "succeeded"
    return scenario.request()


def submit_without_dry_run(scenario, kind):
    details = {"reason": "Errors.", "by": factories.person("priya")}
    if kind == "rollback":
        return roll_back(scenario.staging, **details)
    release = scenario.create_release(scenario.version())
    return submit(release, scenario.staging, kind=kind, **details)


@pytest.mark.parametrize("kind", ["rollback", "emergency"])
def test_promotion_waits_for_the_check(scenario, promotion, kind):
    urgent = submit_without_dry_run(scenario, kind)
    assert (urgent.state, run(promotion)) == ("checking", None)
    status = fetch_request_status(promotion.number, caller=factories.person("priya"))
    assert check_clearance(promotion).blocked_by == status.blocked_by == urgent.number
    assert run(scenario.complete_dry_run(urgent.number)).state == "succeeded"


def test_page_says_that_the_request_ahead_is_being_checked(scenario, promotion, client):
    client.force_login(factories.person("priya"))
    url = get_change_request_url(promotion.number)
    rollback = submit_without_dry_run(scenario, "rollback")
    assert f"{rollback.label} is still being checked." in client.get(url).text

    scenario.complete_dry_run(rollback.number)
    page = client.get(url).text
    assert f"Queued behind {rollback.label}" in page
    assert "still being checked" not in page


def test_promotion_starts_once_the_rollback_is_withdrawn(scenario, promotion):
    rollback = submit_without_dry_run(scenario, "rollback")
    withdraw(rollback.number, by=factories.person("priya"))
    assert list(find_unclaimed_requests()) == [promotion.number]
    assert run(promotion).state == "succeeded"


def test_rollback_that_is_being_checked_delays_no_emergency(scenario, promotion):
    submit_without_dry_run(scenario, "rollback")
    emergency = scenario.request(kind="emergency")
    assert run(emergency).state == "succeeded"


def test_promotion_that_is_being_checked_delays_nothing(scenario, promotion):
    withdraw(promotion.number, by=factories.person("priya"))
    submit_without_dry_run(scenario, "promotion")
    assert run(scenario.request()).state == "succeeded"
