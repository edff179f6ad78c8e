"""Which accounts SCIM manages, and what deactivation does."""

import pytest
from django.test import Client

from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.grant_membership import grant_membership
from catalog.actions.reactivate_user import reactivate_user
from catalog.errors import InvalidInput, NotPermitted
from catalog.models import ConfigChange, Role, User
from catalog.permissions import Permission, has_permission
from catalog.workers.enqueue import REEVALUATE_PROJECT_TASK
from integrations.directory.actions.link_accounts import link_accounts
from integrations.directory.actions.mappings import map_group_to_role
from integrations.directory.erasure import erase
from integrations.directory.models import DirectoryUser, SignInGroups
from integrations.directory.sign_in import find_provisioned_user, sync_sign_in_groups
from integrations.sso.models import ExternalIdentity, PasswordPolicy
from portal.system.groups.identity_providers import GROUP
from releases.tasks import reevaluate_project
from tests import factories
from tests.integrations.directory.helpers import Scim, account, approved
from tests.support.api_clients import create_api_client


def link(scim, user):
    (entry,) = link_accounts(scim.provider, accounts=[(user, "")], by=factories.admin())
    return str(entry.scim_id)


def test_other_accounts_are_invisible_and_cannot_be_claimed(scim, world):
    other = Scim("entra")
    mia, group = other.add_user("mia"), other.add_group("Risk")
    assert scim.send("GET", "")["totalResults"] == 0
    for path in (f"Users/{mia}", f"Groups/{group}"):
        scim.send("GET", path, expect=404)
        scim.send("DELETE", path, expect=404)
    assert "members" not in scim.send("GET", f"Groups/{scim.add_group('Risk', mia)}")
    before = User.objects.count()
    for taken in (
        {"userName": "TOM"},
        {"userName": "admin"},
        {"userName": "gatehouse"},
        {"userName": world.tom.email},
        {"userName": "mia@corp.example"},
        {"emails": [{"value": "MIA@corp.example"}]},
        {"emails": [{"value": "new@corp.example", "primary": True}, {"value": world.tom.email}]},
    ):
        assert "link the existing account" in scim.add_user("new", expect=409, **taken)["detail"]
    assert User.objects.count() == before
    change = {"op": "replace", "path": "emails", "value": [{"value": world.tom.email}]}
    scim.patch(f"Users/{scim.add_user('noa')}", change, expect=409)


def test_superuser_links_existing_accounts(scim, world, admin):
    PasswordPolicy.objects.get_or_create()[0].break_glass_users.add(world.sofia)
    machine = factories.service_account(world.project, "robot").user
    for user in (admin, world.sofia, machine, account(Scim("entra").add_user("mia"))):
        with pytest.raises(InvalidInput, match="Cannot link"):
            link_accounts(scim.provider, accounts=[(world.tom, ""), (user, "")], by=admin)
    with pytest.raises(NotPermitted):
        link_accounts(scim.provider, accounts=[(world.tom, "")], by=world.oskar)
    tom = link(scim, world.tom)
    assert [user["id"] for user in scim.find("Users", f'userName eq "{world.tom.email}"')] == [tom]
    PasswordPolicy.objects.get().break_glass_users.add(world.tom)
    scim.send("DELETE", f"Users/{tom}", expect=404)


def test_linking_an_approver_needs_a_second_person(scim, world, admin, protected):
    approved(link_accounts, scim.provider, accounts=[(world.tom, "t.b")], by=admin)
    assert len(scim.find("Users", 'userName eq "t.b"')) == 1


def test_account_that_signs_in_through_the_provider_is_reused(scim, world, admin):
    for user in (world.tom, admin):
        ExternalIdentity.objects.create(
            provider=scim.provider, issuer=scim.provider.issuer, subject=f"id-{user}", user=user
        )
    assert account(scim.add_user("tom")) == world.tom
    scim.add_user("admin", expect=409)


def test_first_sign_in_matches_identifiers_but_never_email(scim):
    mia, provider = account(scim.add_user("mia")), scim.provider
    assert find_provisioned_user(provider, "id-mia", {}) == mia
    assert find_provisioned_user(provider, "pairwise", {"oid": "id-mia"}) == mia
    claims = {"email": mia.email, "preferred_username": mia.email, "oid": {"odd": 1}}
    assert find_provisioned_user(provider, "other", claims) is None
    assert find_provisioned_user(Scim("entra").provider, "id-mia", {}) is None
    ExternalIdentity.objects.create(
        provider=provider, issuer=provider.issuer, subject="a", user=mia
    )
    assert find_provisioned_user(provider, "id-mia", {}) is None


@pytest.mark.parametrize("method", ["PATCH", "DELETE"])
def test_deactivation_ends_sessions_tokens_and_approvals(
    scim, world, admin, method, django_capture_on_commit_callbacks
):
    request = world.approve(world.request())
    assert request.state == "queued"
    browser, api = Client(), create_api_client(world.tom)
    person = world.tom
    person.set_password("a long enough password")
    person.save()
    browser.post("/accounts/login/", {"login": "tom", "password": "a long enough password"})
    assert browser.get("/people/").status_code == 200
    tom = link(scim, world.tom)
    with django_capture_on_commit_callbacks() as tasks:
        if method == "DELETE":
            scim.send("DELETE", f"Users/{tom}")
        else:
            scim.set_active(tom, active=False)
    assert (REEVALUATE_PROJECT_TASK, world.project.pk) in [task.args[:2] for task in tasks]
    reevaluate_project(world.project.pk)
    request.refresh_from_db()
    assert request.state == "blocked"  # nobody else can replace the approval
    reactivate_user(world.tom, by=admin)
    assert api.get("/api/v1/teams/").status_code == 401
    assert browser.get("/people/").status_code == 302


def test_bad_attribute_does_not_block_a_deactivation(scim, world):
    mia = scim.add_user("mia")
    body = scim.send("GET", f"Users/{mia}") | {"emails": [{"value": world.tom.email}]}
    scim.send("PUT", f"Users/{mia}", body | {"active": False})
    assert (account(mia).is_active, account(mia).email) == (False, "mia@corp.example")


def test_scim_does_not_undo_a_manual_deactivation(scim, admin):
    mia = scim.add_user("mia")
    deactivate_user(account(mia), by=admin)
    scim.set_active(mia, active=False)
    scim.set_active(mia, active=True)
    assert not account(mia).is_active


def test_returning_user_gets_the_same_account_and_a_namesake_does_not(scim):
    mia = scim.add_user("mia")
    scim.send("DELETE", f"Users/{mia}")
    assert scim.add_user("mia") == mia
    assert account(mia).is_active
    scim.send("DELETE", f"Users/{mia}")
    scim.add_user("mia", externalId="someone-else", expect=409)
    first = scim.add_user("noa", userName="noa")
    scim.send("DELETE", f"Users/{first}")
    assert account(scim.add_user("noa2", userName="noa")).username.startswith("noa-")


@pytest.mark.parametrize(
    "requests",
    [
        [{"active": True, "externalId": "new"}],
        [{"externalId": "new"}, {"active": True}],
        [{"active": True}, {"externalId": "new"}, {"active": True}],
    ],
    ids=["together", "profile first", "activation first"],
)
def test_reactivation_with_another_external_id_waits_for_an_administrator(scim, admin, requests):
    def replace(values):
        scim.patch(f"Users/{mia}", {"op": "replace", "value": values})

    def list_held():
        return [row.name for row in GROUP.check() if "reactivation" in row.name]

    mia = scim.add_user("mia", displayName="Mia Ito")
    replace({"externalId": "remapped"})
    assert account(mia).is_active
    scim.set_active(mia, active=False)
    for values in (*requests, {"displayName": "Mia Berg"}, {"active": False}, {"active": True}):
        replace(values)
    assert (account(mia).is_active, account(mia).full_name) == (False, "Mia Ito")
    assert list_held() == ["Okta: reactivation of mia@corp.example"]

    reactivate_user(account(mia), by=admin)
    assert list_held() == []
    scim.set_active(mia, active=False)
    assert not account(mia).is_active
    scim.set_active(mia, active=True)
    assert account(mia).is_active


def test_scim_cannot_manage_a_break_glass_account_from_settings(scim, world, settings):
    tom = link(scim, world.tom)
    settings.BREAK_GLASS_USERS = ["tom", "sofia", "oncall"]
    scim.send("DELETE", f"Users/{tom}", expect=404)
    with pytest.raises(InvalidInput, match="is a break-glass account"):
        link(scim, world.sofia)
    assert "reserved" in scim.add_user("new", userName="oncall", expect=409)["detail"]


def test_reactivation_restores_synced_roles_but_proposes_manual_ones(
    scim, world, admin, protected, django_capture_on_commit_callbacks
):
    role = Role.objects.get(slug="security")
    synced, manual = scim.add_user("mia"), scim.add_user("noa")
    scim.add_group("Risk", synced, manual)
    fields = {"role": role, "by": admin}
    approved(map_group_to_role, world.project, provider=scim.provider, group="Risk", **fields)
    approved(grant_membership, world.project, user=account(manual), **fields)
    with django_capture_on_commit_callbacks(execute=True):
        for user in (synced, manual):
            scim.set_active(user, active=False)
            scim.set_active(user, active=True)
    assert has_permission(account(synced), Permission.APPROVE_CHANGE, protected)
    assert not account(manual).is_active
    approve_config_change(ConfigChange.objects.pending().get(), by=admin)
    assert has_permission(account(manual), Permission.APPROVE_CHANGE, protected)


def test_erasure_removes_directory_data(scim):
    mia = account(scim.add_user("mia"))
    sync_sign_in_groups(scim.provider, mia, ["Union members"])
    erase(mia)
    assert not DirectoryUser.objects.exists()
    assert not SignInGroups.objects.exists()
