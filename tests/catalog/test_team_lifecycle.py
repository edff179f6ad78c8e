"""A team can be renamed, and retired once it is empty."""

import pytest

from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_team import create_team
from catalog.actions.grant_membership import grant_membership
from catalog.actions.remove_team_member import remove_team_member
from catalog.actions.retire_team import retire_team
from catalog.errors import AlreadyExists, InvalidState
from catalog.models import Role
from integrations.directory.actions.mappings import map_group_to_team
from tests import factories
from tests.integrations.directory.helpers import create_provider
from tests.releases.scenario import policy_document
from tests.support.api_clients import create_api_client

API, PAGE = "/api/v1/teams/dba/", "/people/-/teams/dba/"


@pytest.fixture
def admin(cached_payments):
    return factories.admin()


@pytest.fixture
def team(admin):
    return create_team(slug="dba", name="DBAs", by=admin)


def test_name_changes_and_slug_stays(team, admin, client):
    api = create_api_client(admin)
    assert api.patch(API, {"name": "Data"}, format="json").json()["name"] == "Data"
    assert api.patch(API, {"slug": "data"}, format="json").status_code in {400, 422}
    client.force_login(admin)
    assert (
        "Renamed the team to Stores"
        in client.post(f"{PAGE}rename/", {"name": "Stores"}, follow=True).text
    )
    team.refresh_from_db()
    assert (team.slug, team.name) == ("dba", "Stores")


def test_only_an_empty_team_is_retired_and_its_roles_end(team, admin, cached_payments):
    api, tom = create_api_client(admin), factories.person("tom")
    role = grant_membership(
        cached_payments, role=Role.objects.get(slug="viewer"), team=team, by=admin
    )
    add_team_member(team, tom, by=admin)
    assert api.delete(API).status_code == 409
    remove_team_member(team, tom, by=admin)
    assert [api.delete(API).status_code, api.delete(API).status_code] == [204, 204]
    role.refresh_from_db()
    assert role.ended_at and api.get(API).json()["retired_at"]
    assert api.get("/api/v1/teams/").json()["results"] == []


def test_team_with_a_mapped_group_is_not_retired(team, admin):
    map_group_to_team(create_provider("directory"), group="dba", team=team, by=admin)
    with pytest.raises(InvalidState, match="synced from"):
        retire_team(team, by=admin)


def test_retired_team_and_its_slug_are_never_used_again(team, admin, cached_payments, client):
    client.force_login(admin)
    assert "Retired the team" in client.post(f"{PAGE}retire/", follow=True).text
    with pytest.raises(AlreadyExists, match="retired team"):
        create_team(slug="dba", name="Mine", by=admin)
    role, provider = Role.objects.get(slug="viewer"), create_provider("directory")
    for use in (
        lambda: add_team_member(team, factories.person("tom"), by=admin),
        lambda: grant_membership(cached_payments, role=role, team=team, by=admin),
        lambda: map_group_to_team(provider, group="dba", team=team, by=admin),
    ):
        with pytest.raises(InvalidState, match="is retired"):
            use()
    rule = {"name": "data", "teams": ["dba"], "required": 1}
    factories.policy("data", policy_document(approvals=[rule]))
    assert "The team dba is retired" in client.get("/policies/data/").text
