"""Managing mappings and SCIM tokens in the browser and through the API."""

import re
from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.models import ConfigChange, Role
from integrations.directory.actions.mappings import map_group_to_role, map_group_to_team
from integrations.directory.models import GroupMapping, ScimToken
from portal.models import IdempotencyKey
from portal.system.groups.expiry import GROUP
from tests.integrations.directory.helpers import approved, members_of, second_admin
from tests.portal.pages.test_query_counts import count_page_queries
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core

PAGE = "/settings/directory/okta/"
API = "/api/v1/identity-providers/okta/"


def test_token_rotation_on_the_page(scim, admin, client):
    client.force_login(admin)
    old = ScimToken.objects.get()
    response = client.post(f"{PAGE}tokens/", {"days": 7})
    assert (response.status_code, response["Cache-Control"]) == (201, "no-store")
    new = re.search(r"gh_scim_[\w-]{43}", response.text)[0]
    scim.send("GET", "Users")
    client.post(f"{PAGE}tokens/{old.pk}/revoke/")
    scim.send("GET", "Users", expect=401)
    scim.token = new
    scim.send("GET", "Users")
    assert new not in client.get(PAGE).text + str(list(Event.objects.values_list("facts")))
    assert any("SCIM token" in component.name for component in GROUP.check())
    ScimToken.objects.update(expires_at=timezone.now() - timedelta(seconds=1))
    scim.send("GET", "Users", expect=401)


def test_token_for_a_protected_mapping_works_only_once_approved(
    scim, world, admin, protected, client
):
    role = Role.objects.get(slug="security")
    approved(
        map_group_to_role, world.project, provider=scim.provider, group="Risk", role=role, by=admin
    )
    api = create_api_client(admin)
    response = api.post(f"{API}scim-tokens/", {"days": 30}, headers={"Idempotency-Key": "one"})
    assert response.status_code == 202
    scim.token = response.json()["token"]
    scim.send("GET", "Users", expect=401)
    stored = [*ConfigChange.objects.values(), *IdempotencyKey.objects.values()]
    assert scim.token not in str(stored)
    change = ConfigChange.objects.get(pk=response.json()["config_change"])
    approve_config_change(change, by=second_admin())
    scim.send("GET", "Users")
    client.force_login(admin)
    assert "Approval required" in client.post(f"{PAGE}tokens/", {"days": 7}).text


def test_only_superusers_manage_tokens_and_link_accounts(scim, world, admin, client):
    client.force_login(world.oskar)
    assert {client.get(url).status_code for url in (PAGE, "/settings/directory/")} == {403}
    set_global_permissions(world.oskar, permissions=["manage_people"], by=admin)
    api = create_api_client(world.oskar)
    (token,) = api.get(f"{API}scim-tokens/").json()["results"]
    assert api.post(f"{API}scim-tokens/", {"days": 1}).status_code == 403
    assert api.delete(f"{API}scim-tokens/{token['id']}/").status_code == 403
    assert api.post(f"{API}scim-users/", {"accounts": [{"user": "tom"}]}).status_code == 403


def test_api(scim, team, admin):
    api = create_api_client(admin)
    assert api.post(f"{API}scim-tokens/", {"days": 400}).status_code == 400
    token = api.post(f"{API}scim-tokens/", {}).json()
    assert api.delete(f"{API}scim-tokens/{token['id']}/").status_code == 204
    assert api.post(f"{API}scim-users/", {"accounts": [{"user": "nobody"}]}).status_code == 400
    assert api.post(f"{API}scim-users/", {"accounts": [{"user": "tom"}]}).status_code == 204
    (tom,) = api.get(f"{API}scim-users/").json()["results"]
    scim.add_group("Risk", tom["scim_id"])
    body = {"group": "Risk", "team": "risk"}
    mapping = api.post(f"{API}group-mappings/", body).json()
    assert api.post(f"{API}group-mappings/", body).status_code == 409
    assert api.get(f"{API}group-mappings/").json()["results"] == [mapping]
    assert members_of(team) == ["tom"]
    assert api.delete(f"{API}group-mappings/{mapping['id']}/").status_code == 204
    body = {"provider": "okta", "group": "Risk", "environments": ["staging"]}
    first, second = (
        api.post("/api/v1/projects/payments/group-roles/", body | {"role": role}).json()
        for role in ("security", "viewer")
    )
    assert (first["environments"], first["team"]) == (["staging"], second["team"])


def test_pages(scim, world, team, admin, client):
    client.force_login(admin)
    assert client.post(f"{PAGE}accounts/", {"accounts": "tom t.b\n\nadmin"}).status_code == 422
    assert client.post(f"{PAGE}accounts/", {"accounts": "tom t.b\n\nsofia"}).status_code == 302
    scim.add_group("Risk", scim.find("Users", 'userName eq "t.b"')[0]["id"])
    client.post(f"{PAGE}mappings/", {"group": "Risk", "team": team.pk})
    assert "Synced" in client.get("/people/-/teams/risk/").text
    client.post(f"{PAGE}mappings/{GroupMapping.objects.get().pk}/remove/")
    assert "Synced" not in client.get("/people/-/teams/risk/").text
    client.force_login(world.oskar)
    role = Role.objects.get(slug="operator")
    fields = {"provider": scim.provider.pk, "group": "Risk", "role": role.pk}
    assert "Synced" in client.post("/projects/payments/members/groups/", fields, follow=True).text


def test_page_queries_are_constant(scim, team, admin, client):
    client.force_login(admin)
    counts = []
    for groups in (["a"], ["b", "c", "d"]):
        for group in groups:
            map_group_to_team(scim.provider, group=group, team=team, by=admin)
            scim.add_group(group, scim.add_user(group))
        urls = (PAGE, "/settings/directory/", "/people/-/teams/risk/")
        counts.append([count_page_queries(client, url) for url in urls])
    assert counts[0] == counts[1]


def test_issuer_error_names_the_token_that_prevents_the_change(scim, admin):
    fields = {"issuer": "https://other.example.com", "client_id": "gatehouse"}
    response = create_api_client(admin).patch(API, fields)
    assert "SCIM tokens" in response.json()["errors"]["issuer"][0]
