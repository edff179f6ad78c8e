"""A renamed environment keeps its history, freezes and policy requirements."""

import pytest
from django.utils import timezone

from catalog.actions.create_environment import create_environment
from catalog.errors import AlreadyExists, InvalidInput, InvalidState
from deployments.actions.rename_environment import rename_environment
from deployments.actions.retire_environment import retire_environment
from deployments.live_state.rollback import roll_back
from models_registry.sync.aliases import get_environment_alias
from releases.actions.activate_policy import activate_policy
from releases.actions.create_period import create_calendar_period
from releases.errors import InvalidPolicy
from releases.models import ChangeRequest
from tests import factories
from tests.portal.pages.sample_project import POLICY
from tests.releases.scenario import in_an_hour


def rename(world, name="rehearsal"):
    world.staging = rename_environment(world.staging, name=name, by=world.oskar)


def period(kind, name):
    times = {"starts_at": timezone.now(), "ends_at": in_an_hour()}
    return create_calendar_period(
        kind, name="Friday", reason="Rest.", environments=[name], **times, by=factories.admin()
    )


def test_old_statements_keep_old_name_and_new_ones_use_new_name(world):
    before = world.deployed()
    rename(world)
    names = [
        request.statement.document["environment"]["name"] for request in (before, world.deployed())
    ]
    assert names == ["staging", "rehearsal"]
    assert roll_back(world.staging, reason="It fails.", by=world.priya).release == before.release


@pytest.mark.parametrize("name", ["staging", "rehearsal"])
def test_environment_is_found_by_either_name(world, client, name):
    before = world.deployed()
    rename(world)
    client.force_login(world.priya)
    assert "formerly staging" in client.get(f"/projects/payments/environments/{name}/").text
    data = client.get(f"/api/v1/projects/payments/environments/{name}/").json()
    assert (data["name"], data["former_names"]) == ("rehearsal", ["staging"])
    for resource in ("change-requests", "deployments"):
        assert len(client.get(f"/api/v1/{resource}/?environment={name}").json()["results"]) == 1
    assert before.label in client.get(f"/change-requests/?environment={name}").text
    payload = {"release": world.release().version, "environment": name, "reason": "The next one."}
    response = client.post(
        "/api/v1/projects/payments/change-requests/", payload, "application/json"
    )
    assert response.json()["environment"] == "rehearsal"


def test_former_name_with_history_is_reserved(world):
    world.deployed()
    rename(world)
    with pytest.raises(AlreadyExists, match="'staging' is a former name of rehearsal"):
        create_environment(world.project, name="staging", tier="staging", by=world.oskar)
    with pytest.raises(AlreadyExists, match="'staging' is a former name of rehearsal"):
        rename_environment(world.production, name="staging", by=world.oskar)


def test_former_name_without_history_can_be_reused(world):
    rename(world)
    assert create_environment(world.project, name="staging", tier="staging", by=world.oskar)


def test_taken_or_invalid_name_is_rejected(world):
    with pytest.raises(AlreadyExists, match="already has an environment named 'production'"):
        rename(world, "production")
    with pytest.raises(InvalidInput):
        rename(world, "Not A Name")


def test_mlflow_alias_is_unchanged_by_renames(world):
    world.deployed()
    for name, others in (("rehearsal", ["staging"]), ("staging", ["rehearsal"])):
        rename(world, name)
        assert (get_environment_alias(world.staging), world.staging.other_names) == (
            "staging",
            others,
        )


def test_rename_is_rejected_while_requests_are_open(world):
    with pytest.raises(InvalidState, match=f"Still in progress: {world.request().label}"):
        rename(world)


@pytest.mark.reasons("freeze")
def test_freeze_on_former_name_still_applies(world):
    freeze = period("freeze", "staging")
    rename(world)
    request = world.approve(world.request())
    assert "The freeze Friday blocks rehearsal" in request.held_by[0]
    assert ChangeRequest.objects.get(freeze.affected_requests) == request


def test_rename_into_change_window_is_rejected(world):
    create_environment(
        factories.project("other"), name="rehearsal", tier="testing", by=factories.admin()
    )
    period("window", "rehearsal")
    with pytest.raises(
        InvalidInput, match="The change window Friday applies to environments named"
    ):
        rename(world)


@pytest.mark.parametrize(
    "rule",
    ['environment.name != "staging"', 'environment["name"] == "a"', 'environment.all(k, k != "")'],
)
def test_rename_is_rejected_when_gate_reads_environment_name(world, rule):
    world.policy("by-name", gates=[{"name": "not-here", "expression": rule}])
    with pytest.raises(InvalidInput, match="Gate not-here of the active policy reads"):
        rename(world)


def test_verified_in_former_name_is_met_under_new_name(world):
    admin, document = factories.admin(), {**POLICY, "requires": {"verified_in": ["staging"]}}
    version = factories.policy("after", document)
    activate_policy(world.production, version, by=admin)
    world.deployed()
    rename(world)
    assert world.request(environment=world.production).state == "blocked"
    assert world.request(world.deployed().release, world.production).state == "awaiting_approval"
    with pytest.raises(InvalidPolicy, match="nothing new could be deployed"):
        activate_policy(world.staging, version, by=admin)


def test_policy_with_gate_on_former_name_cannot_be_activated(world):
    world.deployed()
    rename(world)
    with pytest.raises(
        InvalidPolicy, match="name staging, but this environment was renamed to rehearsal"
    ):
        world.policy("old", gates=[{"name": "a", "expression": 'environment.name != "staging"'}])
    both = '!(environment.name in ["staging", "rehearsal"])'
    world.policy("both", gates=[{"name": "a", "expression": both}])
    assert world.request().state == "blocked"
    world.policy("tier", gates=[{"name": "a", "expression": 'environment.tier == "staging"'}])


def test_name_of_a_retired_environment_suggests_restoring_it(world):
    retire_environment(world.staging, reason="Unused.", by=world.oskar)
    with pytest.raises(AlreadyExists, match=r"retired environment named 'staging'\. Restore it"):
        create_environment(world.project, name="staging", tier="staging", by=world.oskar)
