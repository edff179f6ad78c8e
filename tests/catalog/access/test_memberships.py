"""Assigning and removing project roles: permissions, expiry and environment scope."""

from datetime import timedelta

import pytest
from django.db import connection
from django.utils import timezone

from audit.models import Event
from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_team import create_team
from catalog.actions.end_membership import end_membership
from catalog.actions.expire_memberships import expire_memberships
from catalog.actions.grant_membership import grant_membership
from catalog.errors import AlreadyExists, InvalidInput, InvalidState, NotPermitted
from catalog.models import Membership, ProjectUserObjectPermission
from catalog.permissions import Permission, has_permission
from catalog.tasks import sweep_memberships


def test_project_admin_can_assign_role(make, project, oskar, role, events):
    tom = make.person("tom")
    membership = grant_membership(project, role=role("developer"), user=tom, by=oskar)
    assert (membership.user, membership.role.slug, membership.created_by) == (
        tom,
        "developer",
        oskar,
    )
    assert events()[-1:] == ["Oskar Lind assigned Tom Becker the role developer in payments."]


def test_audit_event_describes_scope_and_expiry(make, project, oskar, role, events):
    ends = timezone.now() + timedelta(days=30)
    production = project.environments.get(name="production")
    grant_membership(
        project,
        role=role("developer"),
        user=make.person("tom"),
        environments=[production],
        expires_at=ends,
        by=oskar,
    )
    assert events()[-1].endswith(f"in payments on production only until {ends:%Y-%m-%d %H:%M} UTC.")


def test_assigning_role_requires_manage_members(make, project, role):
    priya = make.member("priya", project)
    with pytest.raises(NotPermitted, match="assign or remove roles"):
        grant_membership(project, role=role("viewer"), user=make.person("tom"), by=priya)


def test_user_cannot_assign_role_to_self(project, oskar, role):
    with pytest.raises(NotPermitted, match="yourself"):
        grant_membership(project, role=role("release-manager"), user=oskar, by=oskar)


def test_user_cannot_assign_role_to_own_team(make, project, oskar, role, admin):
    team = create_team(slug="platform", name="Platform", by=admin)
    add_team_member(team, oskar, by=admin)
    with pytest.raises(NotPermitted, match="to your own team"):
        grant_membership(project, role=role("security"), team=team, by=oskar)


def test_duplicate_role_is_rejected(make, project, oskar, role):
    tom = make.member("tom", project)
    with pytest.raises(AlreadyExists) as error:
        grant_membership(project, role=role("developer"), user=tom, by=oskar)
    assert list(error.value.fields) == ["role"]
    assert "Remove that role first" in error.value.message


def test_removed_role_can_be_assigned_again(make, project, oskar, role):
    tom = make.member("tom", project)
    end_membership(Membership.objects.get(user=tom), by=oskar)
    grant_membership(project, role=role("developer"), user=tom, by=oskar)
    assert Membership.objects.filter(user=tom).count() == 2


def test_expired_role_can_be_assigned_again_before_cleanup(make, project, oskar, role, events):
    tom = make.member("tom", project, expires_at=timezone.now() + timedelta(days=1))
    Membership.objects.update(expires_at=timezone.now())
    grant_membership(project, role=role("developer"), user=tom, by=oskar)
    assert events()[-2:] == [
        "The role developer of Tom Becker in payments expired.",
        "Oskar Lind assigned Tom Becker the role developer in payments.",
    ]


def test_membership_requires_either_user_or_team(make, project, oskar, role, admin):
    team = create_team(slug="platform", name="Platform", by=admin)
    for assignee in ({}, {"user": make.person("tom"), "team": team}):
        with pytest.raises(InvalidInput, match="either a user or a team"):
            grant_membership(project, role=role("viewer"), by=oskar, **assignee)


@pytest.mark.parametrize("seconds", [0, -1, -86400])
def test_expiry_must_be_in_the_future(make, project, oskar, role, seconds):
    with pytest.raises(InvalidInput) as error:
        grant_membership(
            project,
            role=role("viewer"),
            user=make.person("tom"),
            expires_at=timezone.now() + timedelta(seconds=seconds),
            by=oskar,
        )
    assert list(error.value.fields) == ["expires_at"]


def test_environment_of_another_project_is_rejected(make, project, oskar, role):
    foreign = make.project("ledger").environments.first()
    with pytest.raises(InvalidInput, match="do not belong to payments"):
        grant_membership(
            project,
            role=role("developer"),
            user=make.person("tom"),
            environments=[foreign],
            by=oskar,
        )


@pytest.mark.parametrize("slug", ["project-admin", "operator"])
def test_project_management_role_cannot_be_scoped_to_environments(make, project, oskar, role, slug):
    with pytest.raises(InvalidInput, match="cannot be limited to environments"):
        grant_membership(
            project,
            role=role(slug),
            user=make.person("tom"),
            environments=list(project.environments.all()),
            by=oskar,
        )


def test_deactivated_user_cannot_get_role(make, project, oskar, role):
    tom = make.person("tom")
    tom.is_active = False
    tom.save()
    with pytest.raises(InvalidInput, match="deactivated"):
        grant_membership(project, role=role("viewer"), user=tom, by=oskar)


def test_service_account_cannot_get_role_in_another_project(make, project, role, admin):
    account = make.service_account(make.project("ledger"), "ledger-ci").user
    with pytest.raises(InvalidInput, match="not a service account of payments"):
        grant_membership(project, role=role("ci"), user=account, by=admin)


def test_system_account_cannot_get_role(project, role, admin, django_user_model):
    gatehouse = django_user_model.objects.get(username="gatehouse")
    with pytest.raises(InvalidInput):
        grant_membership(project, role=role("security"), user=gatehouse, by=admin)


def test_service_account_cannot_get_role_that_manages_members(make, project, oskar, role):
    account = make.service_account(project, role="").user
    with pytest.raises(InvalidInput, match="Service accounts cannot have the role project-admin"):
        grant_membership(project, role=role("project-admin"), user=account, by=oskar)


def test_ending_membership_removes_grants_and_records_event(make, project, oskar, events):
    tom = make.member("tom", project)
    ended = end_membership(Membership.objects.get(user=tom), by=oskar)
    assert ended.ended_at is not None
    assert not has_permission(tom, Permission.VIEW_PROJECT, project)
    assert events()[-1:] == ["Oskar Lind removed the role developer from Tom Becker in payments."]
    with pytest.raises(InvalidState, match="already ended"):
        end_membership(ended, by=oskar)


def test_ending_membership_requires_manage_members(make, project):
    tom = make.member("tom", project)
    with pytest.raises(NotPermitted):
        end_membership(Membership.objects.get(user=tom), by=tom)


def test_audit_entry_contains_pseudonym_instead_of_name(make, project, oskar, role):
    grant_membership(project, role=role("developer"), user=make.person("tom"), by=oskar)
    entry = bytes(Event.objects.latest("pk").entry).decode()
    assert "Becker" not in entry
    assert "tom" not in entry
    assert make.person("tom").pseudonym in entry


def test_audit_event_names_the_team(project, oskar, role, admin, events):
    team = create_team(slug="appsec", name="Application security", by=admin)
    grant_membership(project, role=role("security"), team=team, by=oskar)
    end_membership(Membership.objects.get(team=team), by=oskar)
    member = "the team Application security"
    assert events()[-2:] == [
        f"Oskar Lind assigned {member} the role security in payments.",
        f"Oskar Lind removed the role security from {member} in payments.",
    ]


def test_cleanup_records_expired_membership_once(make, project, events):
    ends = timezone.now() + timedelta(days=1)
    tom = make.member("tom", project, expires_at=ends)
    make.member("vera", project)
    assert expire_memberships() == 0
    past = timezone.now() - timedelta(minutes=1)
    Membership.objects.filter(user=tom).update(expires_at=past)
    sweep_memberships()
    assert expire_memberships() == 0
    assert [s for s in events() if "expired" in s] == [
        "The role developer of Tom Becker in payments expired."
    ]
    assert Membership.objects.get(user=tom).ended_at == past
    assert not ProjectUserObjectPermission.objects.filter(user=tom).exists()
    assert has_permission(make.person("vera"), Permission.VIEW_PROJECT, project)


@pytest.mark.django_db(transaction=True)
def test_concurrent_assignments_create_one_membership(make, project, oskar, role, at_once):
    tom, developer = make.person("tom"), role("developer")

    def give():
        return grant_membership(project, role=developer, user=tom, by=oskar)

    results = at_once(give, give, give)
    assert sorted(type(result).__name__ for result in results) == [
        "AlreadyExists", "AlreadyExists", "Membership",
    ]  # fmt: skip
    assert Event.objects.filter(type="catalog.membership_given", project="payments").count() == 2


@pytest.mark.django_db(transaction=True)
def test_user_who_joins_team_during_role_assignment_gets_role(make, admin, role, at_once):
    project = make.project()
    people = [make.person(name) for name in ("tom", "vera", "sofia")]
    team = create_team(slug="appsec", name="Application security", by=admin)
    security = role("security")
    results = at_once(
        lambda: grant_membership(project, role=security, team=team, by=admin),
        *(lambda person=person: add_team_member(team, person, by=admin) for person in people),
    )
    assert not [result for result in results if isinstance(result, Exception)]
    assert all(has_permission(person, Permission.VIEW_AUDIT, project) for person in people)


def test_query_count_does_not_grow_with_members(make, project, oskar, role, admin):
    def queries(username):
        before = len(connection.queries_log)
        grant_membership(project, role=role("viewer"), user=make.person(username), by=oskar)
        return len(connection.queries_log) - before

    connection.force_debug_cursor = True
    try:
        make.person("tom")
        make.person("vera")
        few = queries("tom")
        for username in ("sofia", "rashid", "ines", "audrey", "priya"):
            make.member(username, project)
        assert queries("vera") == few
    finally:
        connection.force_debug_cursor = False
