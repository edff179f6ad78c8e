"""Project access grants, their sources, and separation of duties conflicts."""

import pytest

from assurance.access.export import CSV_HEADER, build_access_csv
from assurance.access.grants import GrantSource
from assurance.access.project_access import get_project_access
from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_role import create_role
from catalog.actions.create_team import create_team
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.grant_membership import grant_membership
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.models import Role
from tests import factories

pytestmark = pytest.mark.core


@pytest.fixture
def world(transactional_db, cached_world):
    return cached_world


def get_grants(world, username):
    return [r for r in get_project_access(world.project).rights if r.account.username == username]


def get_conflicts(world, username):
    conflicts = get_project_access(world.project).combinations
    return {
        conflict.name: conflict for conflict in conflicts if conflict.account.username == username
    }


def test_direct_role_applies_to_every_environment(world):
    [grant] = get_grants(world, "tom")
    assert (grant.way, grant.role, grant.environments) == (
        GrantSource.DIRECT,
        "developer",
        ("staging", "production"),
    )
    assert grant.counts_for == ("Engineering in staging", "Engineering in production")
    assert grant.how == "granted by Admin"
    assert "approve" in grant.permission_labels


def test_environment_role_applies_only_to_that_environment(world):
    factories.member("lena", world.project, "security", environments=[world.staging])
    [grant] = get_grants(world, "lena")
    assert grant.environments == ("staging",)
    assert grant.counts_for == ("Security in staging",)


def test_team_role_is_granted_to_each_member(world):
    admin = factories.admin()
    team = create_team(slug="night-shift", name="Night shift", by=admin)
    add_team_member(team, factories.person("nils"), by=admin)
    role = Role.objects.get(slug="operator")
    grant_membership(world.project, role=role, team=team, by=admin)
    [grant] = get_grants(world, "nils")
    assert (grant.way, grant.team) == (GrantSource.TEAM, team)
    assert grant.how == "through team Night shift"


def test_global_permissions_and_superusers_apply_to_every_project(world):
    set_global_permissions(world.rashid, permissions=["edit_policies"], by=factories.admin())
    sources = {grant.way for grant in get_grants(world, "rashid")}
    assert sources == {GrantSource.DIRECT, GrantSource.PORTAL}
    [superuser_grant] = [
        grant for grant in get_grants(world, "admin") if grant.way == GrantSource.SUPERUSER
    ]
    assert "approve" not in superuser_grant.permission_labels
    assert "manage project" in superuser_grant.permission_labels


def test_deactivated_user_has_no_grants(world):
    deactivate_user(world.tom, by=factories.admin())
    assert get_grants(world, "tom") == []


def test_last_used_time_comes_from_audit_log(world):
    assert get_grants(world, "tom")[0].last_used is None
    change = world.approve(world.request(), "tom")
    assert get_grants(world, "tom")[0].last_used >= change.requested_at
    assert get_grants(world, "ines")[0].last_used is None


def test_service_account_cannot_approve_despite_its_role(world):
    role = create_role(
        slug="robot",
        title="Robot",
        permissions=["view_project", "approve_change"],
        by=factories.admin(),
    )
    account = factories.service_account(world.project, role="")
    grant_membership(world.project, role=role, user=account.user, by=factories.admin())
    [grant] = get_grants(world, "payments-ci")
    assert "approve" not in grant.permission_labels
    assert "machine-with-signing-role" in get_conflicts(world, "payments-ci")


# Separation of duties conflicts


def test_standard_roles_have_no_conflicts(world):
    assert get_conflicts(world, "tom") == {}
    assert get_conflicts(world, "oskar") == {}
    assert get_conflicts(world, "audrey") == {}


def test_requester_eligible_for_every_rule_is_a_conflict(world):
    factories.member("tom", world.project, "security")
    conflicts = get_conflicts(world, "tom")
    assert set(conflicts) == {"asks-and-signs-all", "several-rules"}
    assert conflicts["asks-and-signs-all"].environment == ""  # Applies to all environments.
    assert len(conflicts["several-rules"].keys) == 2


def test_conflict_names_environment_when_limited_to_one(world):
    factories.member("tom", world.project, "security", environments=[world.production])
    assert get_conflicts(world, "tom")["several-rules"].environment == "production"


def test_activating_policies_and_approving_is_a_conflict(world):
    assert "chooses-policy-and-signs" in get_conflicts(world, "rashid")
    assert "chooses-policy-and-signs" in get_conflicts(world, "priya")


def test_editing_and_activating_policies_is_a_conflict(world):
    assert "writes-and-chooses-policy" not in get_conflicts(world, "rashid")
    set_global_permissions(world.rashid, permissions=["edit_policies"], by=factories.admin())
    assert "writes-and-chooses-policy" in get_conflicts(world, "rashid")


def test_assigning_roles_and_approving_is_a_conflict(world):
    factories.member("oskar", world.project, "developer")
    assert "administers-and-signs" in get_conflicts(world, "oskar")


def test_superuser_with_approver_role_is_a_conflict(world):
    role = Role.objects.get(slug="developer")
    grant_membership(world.project, role=role, user=factories.admin(), by=factories.admin())
    assert "administers-and-signs" in get_conflicts(world, "admin")


# Export


def test_csv_export_escapes_formulas(world):
    world.tom.__class__.objects.filter(username="tom").update(full_name='=HYPERLINK("http://x")')
    rows = build_access_csv(get_project_access(world.project)).decode().splitlines()
    assert rows[0] == ",".join(CSV_HEADER)
    [row] = [row for row in rows if row.startswith("tom,")]
    assert "\"'=HYPERLINK" in row


def test_query_count_does_not_grow_with_members(world, django_assert_num_queries):
    get_project_access(world.project)
    for name in ("nils", "nora"):
        factories.member(name, world.project, "developer")
        with django_assert_num_queries(10):
            get_project_access(world.project)
