"""The way back is one step, goes through policy, and stays until somebody lets the environment go."""

import pytest
from django.test import Client

from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import get_system_user
from deployments.live_state.rollback import get_active_pin, roll_back
from releases.actions.reevaluate import reevaluate
from releases.actions.unpin import unpin_environment
from tests import factories
from tests.deployments.scenario import run
from tests.support.api_clients import client_of

PATH = "/api/v1/projects/payments/environments/staging/"


@pytest.fixture
def two(payments):
    """staging runs the second of two releases."""
    versions = [payments.version(), payments.version()]
    for version in versions:
        assert run(payments.request(version)).state == "succeeded"
    return versions


@pytest.fixture
def rolled_back(payments, two):
    """staging was rolled back to the first."""
    priya = client_of(factories.person("priya"))
    answer = priya.post(f"{PATH}rollback/", {"reason": "It fails."})
    assert answer.status_code == 201, answer.json()
    request = payments.looked_at(answer.json()["number"])
    assert run(request).state == "succeeded"
    return request


def test_without_a_name_it_goes_to_what_ran_before_and_is_pinned(payments, two, rolled_back, api):
    assert rolled_back.kind == "rollback"
    assert api.digests() == {two[0].digest}
    there = client_of(factories.person("vera")).get(PATH).json()
    assert there["pinned"]["change_request"] == rolled_back.number


def test_a_pinned_environment_takes_no_ordinary_change_until_it_is_unpinned(payments, rolled_back):
    waiting = payments.asked()
    assert waiting.state == "scheduled"
    assert "unpins it" in waiting.held_by[0]
    for who, reason, refusal in (("vera", "x", NotPermitted), ("priya", " ", InvalidInput)):
        with pytest.raises(refusal):
            unpin_environment(payments.staging, reason=reason, by=factories.person(who))
    unpin_environment(payments.staging, reason="It is mended.", by=factories.person("priya"))
    reevaluate(waiting.number, by=get_system_user())
    waiting.refresh_from_db()
    assert waiting.state == "queued"
    assert get_active_pin(payments.staging) is None
    with pytest.raises(InvalidState):
        unpin_environment(payments.staging, reason="Again.", by=factories.person("priya"))


def test_a_rollback_may_have_a_rule_of_its_own(payments, two):
    one = {"name": "on-call", "title": "On call", "roles": ["release-manager"], "required": 1}
    payments.policy("one-signs-back", rollback={"approvals": [one]})
    opened = roll_back(payments.staging, reason="It fails.", by=factories.person("tom"))
    opened = payments.looked_at(opened.number)
    assert opened.state == "awaiting_approval"
    assert [rule["name"] for rule in opened.rules] == ["on-call"]
    assert payments.asked().state in {"queued", "scheduled"}


def test_there_is_no_way_back_from_the_first_release(payments):
    assert run(payments.request()).state == "succeeded"
    with pytest.raises(InvalidState):
        roll_back(payments.staging, reason="x", by=factories.person("priya"))


def test_two_clicks_and_a_reason_on_the_page(payments, two):
    browser = Client()
    browser.force_login(factories.person("priya"))
    place = "/projects/payments/environments/staging/"
    assert "Roll back to" in browser.get(place).content.decode()
    refused = browser.post(f"{place}rollback/", {"reason": ""})
    assert refused.status_code == 422
    sent = browser.post(f"{place}rollback/", {"reason": "It fails."})
    assert sent["Location"].startswith("/change-requests/")
