"""django-guardian's permission rows follow memberships, roles, teams and environments."""

from datetime import timedelta

import pytest
from django.utils import timezone
from guardian.shortcuts import get_perms

from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_environment import create_environment
from catalog.actions.create_role import create_role
from catalog.actions.create_team import create_team
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.end_membership import end_membership
from catalog.actions.grant_membership import grant_membership
from catalog.actions.reactivate_user import reactivate_user
from catalog.actions.remove_team_member import remove_team_member
from catalog.actions.update_role import update_role
from catalog.errors import NotPermitted
from catalog.grants import sync_grants
from catalog.models import (
    EnvironmentUserObjectPermission,
    Membership,
    Project,
    ProjectUserObjectPermission,
    Role,
    User,
)
from catalog.permissions import (
    ENVIRONMENT_PERMISSIONS,
    PROJECT_PERMISSIONS,
    Permission,
    has_permission,
    require_permission,
)
from catalog.roles import BUILT_IN_ROLES

pytestmark = pytest.mark.core


def granted(user, scope):
    permissions = PROJECT_PERMISSIONS if isinstance(scope, Project) else ENVIRONMENT_PERMISSIONS
    return {
        permission.codename for permission in permissions if has_permission(user, permission, scope)
    }


def environments(project):
    return list(project.environments.order_by("position"))


@pytest.mark.parametrize("built_in", BUILT_IN_ROLES, ids=lambda role: role.slug)
def test_role_grants_exactly_its_project_and_environment_permissions(make, project, built_in):
    vera = make.member("vera", project, built_in.slug)
    permissions = set(built_in.permissions)
    implied = {"bar_content": "add_quarantine", "deploy_to_environment": "handle_incidents"}
    permissions |= {implied[name] for name in permissions & implied.keys()}
    on_project = {p.codename for p in PROJECT_PERMISSIONS}
    on_environments = {p.codename for p in ENVIRONMENT_PERMISSIONS}
    assert granted(vera, project) == permissions & on_project
    for environment in environments(project):
        assert granted(vera, environment) == permissions & on_environments
    assert permissions <= on_project | on_environments


def test_guardian_agrees_with_has_permission(make, project):
    tom = make.member("tom", project)
    staging = environments(project)[0]
    assert set(get_perms(tom, project)) == granted(tom, project)
    assert set(get_perms(tom, staging)) == granted(tom, staging)
    fresh = User.objects.get(pk=tom.pk)
    assert fresh.has_perm("catalog.seal_release", project)
    assert not fresh.has_perm("catalog.manage_project", project)
    assert fresh.has_perm("catalog.approve_change", staging)


def test_user_without_role_has_no_access(make, project):
    olga = make.person("olga")
    assert granted(olga, project) == set()
    assert not Project.objects.visible_to(olga).exists()
    with pytest.raises(NotPermitted, match="permission to view the project"):
        require_permission(Permission.VIEW_PROJECT, olga, project)


def test_role_does_not_apply_to_other_projects(make, project):
    tom = make.member("tom", project)
    other = make.project("ledger")
    assert granted(tom, other) == set()
    assert list(Project.objects.visible_to(tom)) == [project]


def test_environment_scoped_membership_applies_only_there(make, project):
    staging, production = environments(project)
    tom = make.member("tom", project, environments=[staging])
    assert granted(tom, staging) == {"submit_change", "approve_change"}
    assert granted(tom, production) == set()
    assert "view_project" in granted(tom, project)


def test_unscoped_membership_applies_to_new_environments(make, project, admin):
    staging = environments(project)[0]
    tom = make.member("tom", project)
    vera = make.member("vera", project, "developer", environments=[staging])
    later = create_environment(project, name="canary", tier="production", by=admin)
    assert granted(tom, later) == {"submit_change", "approve_change"}
    assert granted(vera, later) == set()


def test_expired_grant_is_ignored_before_cleanup(make, project):
    soon = timezone.now() + timedelta(seconds=60)
    tom = make.member("tom", project, expires_at=soon)
    assert granted(tom, project)
    for rows in (ProjectUserObjectPermission, EnvironmentUserObjectPermission):
        user_rows = rows.objects.filter(user=tom)
        assert set(user_rows.values_list("expires_at", flat=True)) == {soon}
        user_rows.update(expires_at=timezone.now())  # as if the minute had passed
    assert granted(tom, project) == granted(tom, environments(project)[0]) == set()
    assert not Project.objects.visible_to(tom).exists()


def test_overlapping_roles_use_latest_expiry(make, project):
    now = timezone.now()
    tom = make.member("tom", project, "developer", expires_at=now + timedelta(days=1))
    make.member("tom", project, "validator", expires_at=now + timedelta(days=9))
    make.member("tom", project, "viewer")

    def ends(codename, rows=ProjectUserObjectPermission):
        return set(
            rows.objects.filter(user=tom, permission__codename=codename).values_list(
                "expires_at", flat=True
            )
        )

    assert ends("view_project") == {None}
    assert ends("add_evidence") == {now + timedelta(days=9)}
    assert ends("seal_release") == {now + timedelta(days=1)}
    assert ends("approve_change", EnvironmentUserObjectPermission) == {now + timedelta(days=9)}


def test_ending_one_role_keeps_permissions_of_another(make, project, admin):
    tom = make.member("tom", project, "developer")
    make.member("tom", project, "security")
    end_membership(Membership.objects.get(user=tom, role__slug="developer"), by=admin)
    security_permissions = {
        "view_project",
        "add_evidence",
        "excuse_findings",
        "bar_content",
        "add_quarantine",
        "view_audit",
    }
    assert granted(tom, project) == security_permissions
    assert granted(tom, environments(project)[0]) == {"approve_change", "waive_gate"}


@pytest.fixture
def team(make, project, admin):
    new_team = create_team(slug="appsec", name="Application security", by=admin)
    add_team_member(new_team, make.person("sofia"), by=admin)
    return new_team


def test_team_role_follows_team_membership(make, project, admin, team, role):
    grant_membership(project, role=role("security"), team=team, by=admin)
    sofia, tom = make.person("sofia"), make.person("tom")
    assert "view_audit" in granted(sofia, project)
    assert granted(tom, project) == set()
    add_team_member(team, tom, by=admin)
    assert granted(tom, project) == granted(sofia, project)
    remove_team_member(team, sofia, by=admin)
    assert granted(sofia, project) == set()
    assert "view_audit" in granted(tom, project)


def test_role_update_applies_to_all_members_in_all_projects(make, project, admin):
    custom_role = create_role(slug="tester", title="Tester", permissions=["view_project"], by=admin)
    other = make.project("ledger")
    vera, tom = make.person("vera"), make.person("tom")
    grant_membership(project, role=custom_role, user=vera, by=admin)
    grant_membership(other, role=custom_role, user=tom, by=admin)
    update_role(
        custom_role, permissions=["view_project", "add_evidence", "approve_change"], by=admin
    )
    assert granted(vera, project) == granted(tom, other) == {"view_project", "add_evidence"}
    assert granted(vera, environments(project)[0]) == {"approve_change"}
    update_role(custom_role, permissions=["view_project"], by=admin)
    assert granted(vera, environments(project)[0]) == set()


def test_service_account_cannot_approve(make, project):
    account = make.service_account(project, role="developer").user
    assert granted(account, project) == {
        "view_project", "register_artifact", "add_evidence", "seal_release",
    }  # fmt: skip
    assert granted(account, environments(project)[0]) == {"submit_change"}


def test_superuser_cannot_approve_or_waive_without_role(make, project, admin):
    staging = environments(project)[0]
    assert granted(admin, project) == {permission.codename for permission in PROJECT_PERMISSIONS}
    assert granted(admin, staging) == {v.codename for v in ENVIRONMENT_PERMISSIONS} - {
        "approve_change",
        "waive_gate",
    }


def test_deactivated_user_has_no_permissions_until_reactivated(make, project, admin):
    tom = make.member("tom", project)
    before = granted(tom, project)
    deactivate_user(tom, by=admin)
    deactivated = User.objects.get(pk=tom.pk)
    assert granted(deactivated, project) == set()
    assert not ProjectUserObjectPermission.objects.filter(user=tom).exists()
    assert not EnvironmentUserObjectPermission.objects.filter(user=tom).exists()
    assert granted(reactivate_user(deactivated, by=admin), project) == before


def test_sync_keeps_unchanged_rows(make, project, admin):
    make.member("tom", project)

    def rows():
        return {
            (row.pk, row.user_id, row.permission_id)
            for row in ProjectUserObjectPermission.objects.all()
        }

    before = rows()
    sync_grants(project)
    assert rows() == before
    make.member("vera", project)
    assert before < rows()


def test_sync_removes_row_without_membership(make, project):
    olga = make.person("olga")
    permission = ProjectUserObjectPermission.objects.first().permission
    ProjectUserObjectPermission.objects.create(
        user=olga, permission=permission, content_object=project
    )
    sync_grants(project)
    assert not ProjectUserObjectPermission.objects.filter(user=olga).exists()


def test_sync_does_not_affect_other_projects(make, project):
    other = make.project("ledger")
    tom = make.member("tom", other)
    sync_grants(project)
    assert granted(tom, other)


@pytest.mark.parametrize("people", [1, 12])
def test_sync_query_count_is_constant(make, project, admin, people, django_assert_num_queries):
    other = make.project("ledger")
    for number in range(people):
        user = User.objects.create(username=f"user{number}", full_name=f"User {number}")
        for scope in (project, other):
            Membership.objects.create(
                project=scope, user=user, role=Role.objects.get(slug="developer"), created_by=admin
            )
    with django_assert_num_queries(2):
        sync_grants(project, other)
    assert EnvironmentUserObjectPermission.objects.filter(user=user).count() == 8
