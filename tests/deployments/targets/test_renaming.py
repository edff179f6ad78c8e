"""A renamed environment keeps its history, and whatever held there goes on holding."""

import pytest
from django.utils import timezone

from catalog.actions.create_environment import create_environment
from catalog.errors import AlreadyExists, InvalidInput, InvalidState
from deployments.actions.rename_environment import rename_environment
from deployments.live_state.rollback import roll_back
from models_registry.sync.aliases import get_environment_alias
from releases.actions.activate_policy import activate_policy
from releases.actions.create_period import create_period
from releases.actions.create_policy import create_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.save_policy_version import save_policy_version
from releases.errors import InvalidPolicy
from releases.models import ChangeRequest
from tests import factories
from tests.portal.pages.sample_project import POLICY
from tests.releases.scenario import in_an_hour


@pytest.fixture
def world(kept_world):
    return kept_world


def rename(world, name="rehearsal"):
    world.staging = rename_environment(world.staging, name=name, by=world.oskar)


def period(kind, name):
    times = {"starts_at": timezone.now(), "ends_at": in_an_hour()}
    return create_period(
        kind, name="Friday", reason="Rest.", environments=[name], **times, by=factories.admin()
    )


def test_what_was_signed_keeps_the_old_name_and_what_is_signed_next_has_the_new_one(world):
    before = world.deployed()
    rename(world)
    names = [each.statement.document["environment"]["name"] for each in (before, world.deployed())]
    assert names == ["staging", "rehearsal"]
    assert roll_back(world.staging, reason="It fails.", by=world.priya).release == before.release


@pytest.mark.parametrize("name", ["staging", "rehearsal"])
def test_links_lists_and_pipelines_find_it_by_either_name(world, client, name):
    before = world.deployed()
    rename(world)
    client.force_login(world.priya)
    assert "formerly staging" in client.get(f"/projects/payments/environments/{name}/").text
    read = client.get(f"/api/v1/projects/payments/environments/{name}/").json()
    assert (read["name"], read["former_names"]) == ("rehearsal", ["staging"])
    for rows in ("change-requests", "deployments"):
        assert len(client.get(f"/api/v1/{rows}/?environment={name}").json()["results"]) == 1
    assert before.label in client.get(f"/change-requests/?environment={name}").text
    asked = {"release": world.release().version, "environment": name, "reason": "The next one."}
    opened = client.post("/api/v1/projects/payments/change-requests/", asked, "application/json")
    assert opened.json()["environment"] == "rehearsal"


def test_no_other_environment_gets_a_name_with_a_history(world):
    world.deployed()
    rename(world)
    with pytest.raises(AlreadyExists, match="rehearsal was called 'staging'"):
        create_environment(world.project, name="staging", tier="staging", by=world.oskar)
    with pytest.raises(AlreadyExists, match="rehearsal was called 'staging'"):
        rename_environment(world.production, name="staging", by=world.oskar)


def test_a_name_that_nothing_goes_by_is_free_again(world):
    rename(world)
    assert create_environment(world.project, name="staging", tier="staging", by=world.oskar)


def test_a_name_that_is_taken_or_none_is_refused(world):
    with pytest.raises(AlreadyExists, match="has an environment 'production' already"):
        rename(world, "production")
    with pytest.raises(InvalidInput):
        rename(world, "Not A Name")


def test_its_alias_in_mlflow_stays_there_and_back(world):
    world.deployed()
    for name, others in (("rehearsal", ["staging"]), ("staging", ["rehearsal"])):
        rename(world, name)
        assert (get_environment_alias(world.staging), world.staging.other_names) == (
            "staging",
            others,
        )


def test_it_is_not_renamed_under_people_who_sign(world):
    with pytest.raises(InvalidState, match=f"{world.request().label} did not come to an end"):
        rename(world)


def test_a_freeze_on_the_former_name_goes_on_holding(world):
    freeze = period("freeze", "staging")
    rename(world)
    request = world.signed(world.request())
    assert "The freeze Friday holds rehearsal" in request.held_by[0]
    assert ChangeRequest.objects.get(freeze.affected_requests) == request


def test_it_does_not_take_a_name_that_a_change_window_opens(world):
    create_environment(
        factories.project("other"), name="rehearsal", tier="testing", by=factories.admin()
    )
    period("window", "rehearsal")
    with pytest.raises(InvalidInput, match="The change window Friday is for environments called"):
        rename(world)


@pytest.mark.parametrize(
    "rule",
    ['environment.name != "staging"', 'environment["name"] == "a"', 'environment.all(k, k != "")'],
)
def test_a_gate_is_not_switched_off_by_a_rename(world, rule):
    world.policy("by-name", gates=[{"name": "not-here", "expression": rule}])
    with pytest.raises(InvalidInput, match="The gate not-here of the policy in force reads"):
        rename(world)


def test_a_policy_that_wants_the_former_name_first_is_met_under_the_new_one(world):
    admin, document = factories.admin(), {**POLICY, "requires": {"verified_in": ["staging"]}}
    draft = save_policy_version(create_policy(name="after", by=admin), document=document, by=admin)
    version = publish_policy(draft, by=admin)
    activate_policy(world.production, version, by=admin)
    world.deployed()
    rename(world)
    assert world.request(environment=world.production).state == "blocked"
    assert world.request(world.deployed().release, world.production).state == "awaiting_approval"
    with pytest.raises(InvalidPolicy, match="no new one could ever come there"):
        activate_policy(world.staging, version, by=admin)


def test_a_gate_that_knows_only_the_former_name_is_not_put_in_force(world):
    world.deployed()
    rename(world)
    with pytest.raises(InvalidPolicy, match="called staging, and this one is called rehearsal now"):
        world.policy("old", gates=[{"name": "a", "expression": 'environment.name != "staging"'}])
    both = '!(environment.name in ["staging", "rehearsal"])'
    world.policy("both", gates=[{"name": "a", "expression": both}])
    assert world.request().state == "blocked"
    world.policy("tier", gates=[{"name": "a", "expression": 'environment.tier == "staging"'}])
