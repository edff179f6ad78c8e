"""Reconciliation detects differences between the database and the audit log, stream by stream."""

from datetime import timedelta

import pytest
from django.db import connection
from django.utils import timezone

from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_role import create_role
from catalog.actions.create_team import create_team
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.end_membership import end_membership
from catalog.actions.grant_membership import grant_membership
from catalog.actions.reactivate_user import reactivate_user
from catalog.actions.remove_team_member import remove_team_member
from catalog.actions.update_role import update_role
from catalog.models import Role
from deployments.actions.rename_environment import rename_environment
from tests import factories
from tests.assurance.reconciliation.helpers import (
    execute_without_triggers,
    get_mismatches,
    get_only_mismatch,
)
from tests.audit.sealed_log import tamper
from tests.support.audit_log import connected

pytestmark = [pytest.mark.django_db(transaction=True), pytest.mark.slow]


@pytest.fixture
def world(transactional_db, cached_world):
    return cached_world


def test_events_recovered_after_restore_need_no_rows(db):
    body = '{"actor":{"id":"usr_1"},"data":{},"object":{"id":1,"label":"x","type":"x"},"type":"%s"}'
    lost, recovered = body % "catalog.team_created", body % "audit.log_recovered"
    insert = "INSERT INTO audit_event (stream, body) VALUES (%s, %s)"
    with connected("owner") as owner, owner.transaction():
        owner.execute(insert, ["team/1", lost])
        owner.execute(insert, ["audit-log/1", recovered])
    assert get_mismatches() == []
    with connected("app") as app:
        app.execute(insert, ["team/1", lost])
    assert "Teams: 0 in the database, but 1 in the audit log" in get_only_mismatch()


def test_application_role_cannot_fake_a_restore(db):
    body = '{"actor":{"id":"usr_1"},"data":{},"object":{"id":1,"label":"x","type":"x"},"type":"%s"}'
    insert = "INSERT INTO audit_event (stream, body) VALUES (%s, %s)"
    with connected("app") as app, app.transaction():
        app.execute(insert, ["team/1", body % "catalog.team_created"])
        app.execute(insert, ["audit-log/1", body % "audit.log_recovered"])
    assert "Teams: 0 in the database, but 1 in the audit log" in get_only_mismatch()


def mismatches_after(statement):
    """Run the SQL as the application role, return the mismatches and roll back."""
    connection.set_autocommit(False)
    try:
        with connection.cursor() as cursor:
            cursor.execute(statement)
            assert cursor.rowcount > 0, statement
        return " ".join(get_mismatches())
    finally:
        connection.rollback()
        connection.set_autocommit(True)


TAMPERING_CASES = {
    "add a membership": (
        (
            "INSERT INTO catalog_membership (project_id, user_id, role_id, created_at, created_by_id)"
            " SELECT p.id, u.id, r.id, now(), u.id FROM catalog_project p, catalog_user u, catalog_role r"
            " WHERE u.username = 'admin' AND r.slug = 'release-manager' LIMIT 1"
        ),
        [
            "Memberships: ",
            " in the database, but ",
            "project-admin, release-manager in the tables and project-admin in the log",
        ],
    ),
    "change a membership's role": (
        (
            "UPDATE catalog_membership SET role_id ="
            " (SELECT id FROM catalog_role WHERE slug = 'release-manager')"
            " WHERE id = (SELECT m.id FROM catalog_membership m JOIN catalog_role r ON r.id = m.role_id"
            " WHERE r.slug = 'viewer' OR r.slug = 'developer' ORDER BY m.id LIMIT 1)"
        ),
        ["Project role assignments", "release-manager"],
    ),
    "extend a membership": (
        "UPDATE catalog_membership SET expires_at = '2999-01-01' WHERE ended_at IS NULL",
        ["until 2999-01-01T00:00:00.000000Z in the tables"],
    ),
    "remove a membership's environment limit": (
        "DELETE FROM catalog_membership_environments",
        ["Project role assignments"],
    ),
    "add a team member": (
        (
            "INSERT INTO catalog_team_members (team_id, user_id) SELECT t.id, u.id FROM catalog_team t,"
            " catalog_user u WHERE u.username = 'admin' LIMIT 1"
        ),
        ["Team members", "member in the tables and nothing in the log"],
    ),
    "remove a team member": (
        "DELETE FROM catalog_team_members",
        ["nothing in the tables and member in the log"],
    ),
    "add a permission to a built-in role": (
        "UPDATE catalog_role SET permissions = permissions || '{approve_change}' WHERE slug = 'auditor'",
        [
            "auditor: approve_change view_audit view_project in the tables and view_audit view_project"
        ],
    ),
    "reactivate a user": (
        "UPDATE catalog_user SET is_active = true WHERE NOT is_active",
        ["Deactivated accounts", "nothing in the tables and deactivated in the log"],
    ),
    "turn a service account into a user": (
        "UPDATE catalog_user SET kind = 'person' WHERE kind = 'service'",
        ["Superusers", "person in the tables and nothing in the log"],
    ),
    "add a grant": (
        (
            "INSERT INTO catalog_environmentuserobjectpermission (user_id, permission_id, content_object_id)"
            " SELECT u.id, p.id, e.id FROM catalog_user u, auth_permission p, catalog_environment e"
            " WHERE u.username = 'admin' AND p.codename = 'approve_change' LIMIT 1"
        ),
        ["approve_change on", "held in the tables and nothing according to the memberships"],
    ),
    "extend a grant": (
        "UPDATE catalog_projectuserobjectpermission SET expires_at = '2999-01-01'",
        ["until 2999-01-01 00:00:00 in the tables and held according to the memberships"],
    ),
    "remove grants": (
        "DELETE FROM catalog_projectuserobjectpermission",
        ["Project permissions", "nothing in the tables and held according to the memberships"],
    ),
}


@pytest.fixture
def varied_grants(transactional_db):
    """Create environment, team and temporary grants, a deactivated user and a service account."""
    admin, dana, zoe = factories.admin(), factories.person("dana"), factories.person("zoe")
    project = factories.project()
    roles = {role.slug: role for role in Role.objects.all()}
    team = add_team_member(create_team(slug="ops", name="Ops", by=admin), dana, by=admin)
    staging = project.environments.first()
    grant_membership(project, role=roles["operator"], team=team, by=admin)
    grant_membership(
        project, role=roles["developer"], user=zoe, environments=[staging], by=admin,
        expires_at=timezone.now() + timedelta(days=30),
    )  # fmt: skip
    deactivate_user(factories.person("yuri"), by=admin)
    factories.service_account(project)


def test_permission_changes_outside_gatehouse_are_detected(varied_grants):
    assert get_mismatches() == []
    reported = {case: mismatches_after(sql) for case, (sql, _) in TAMPERING_CASES.items()}
    missed = {
        case: reported[case]
        for case, (_, expected) in TAMPERING_CASES.items()
        if not all(item in reported[case] for item in expected)
    }
    assert missed == {}
    assert get_mismatches() == []


def test_permission_changes_through_actions_reconcile():
    admin, dana = factories.admin(), factories.person("dana")
    project = factories.project()
    team = add_team_member(create_team(slug="ops", name="Ops", by=admin), dana, by=admin)
    role = create_role(
        slug="own", title="Own", permissions=["view_project", "deploy_to_environment"], by=admin
    )
    staging = project.environments.first()
    soon = timezone.now() + timedelta(seconds=30)
    grant_membership(project, role=role, team=team, environments=[staging], by=admin)
    ended = grant_membership(project, role=role, user=dana, expires_at=soon, by=admin)
    assert get_mismatches() == []
    end_membership(ended, by=admin)
    grant_membership(project, role=role, user=dana, by=admin)
    update_role(role, permissions=["view_project"], by=admin)
    update_role(role, title="Their own", by=admin)
    first = project.memberships.get(user=project.created_by, ended_at=None)
    end_membership(first, by=admin)
    assert get_mismatches() == []
    grant_membership(project, role=first.role, user=project.created_by, by=admin)
    remove_team_member(team, dana, by=admin)
    deactivate_user(dana, by=admin)
    assert get_mismatches() == []
    reactivate_user(dana, by=admin)
    add_team_member(team, dana, by=admin)
    assert get_mismatches() == []


def test_deployment_without_approval_is_detected(world):
    world.deployed()
    assert get_mismatches() == []
    tamper(
        "DELETE FROM audit_event WHERE type = 'releases.all_rules_met'"
        " AND stream = 'change-request/1'"
    )
    message = get_only_mismatch()
    assert "Deployments approved before they started" in message
    assert "change-request/1 #" in message


def insert_events(number, *types):
    """Insert events for a change request outside Gatehouse."""
    body = '{"actor":{"id":"usr_1"},"data":{},"object":{"id":1,"label":"x","type":"x"},"type":"%s"}'
    with connected("app") as app:
        for item in types:
            app.execute(
                "INSERT INTO audit_event (stream, body) VALUES (%s, %s)",
                [f"change-request/{number}", body % item],
            )


def approvals_without_outcome():
    return [
        item
        for item in get_mismatches()
        if item.startswith("Approved change requests that were deployed")
    ]


def test_approval_without_outcome_is_detected(world):
    waiting = world.approve(world.request())
    assert approvals_without_outcome() == []  # The request is still queued.
    execute_without_triggers(
        "UPDATE releases_changerequest SET expires_at = now() - interval '2 days'"
    )
    [message] = approvals_without_outcome()
    assert f"change-request/{waiting.number} #" in message
    insert_events(waiting.number, "releases.expired")
    insert_events(900, "releases.all_rules_met", "releases.withdrawn")
    assert approvals_without_outcome() == []
    insert_events(901, "releases.all_rules_met")
    assert "change-request/901 #1 has no follow-up event." in approvals_without_outcome()[0]


def test_deployment_after_reevaluation_started_is_detected(world):
    insert_events(world.deployed().number, "releases.checking", "deployments.started")
    assert any("Deployments approved before they started" in item for item in get_mismatches())


def test_environment_role_reconciles_after_rename(world):
    factories.member("nina", world.project, "developer", environments=[world.staging])
    rename_environment(world.staging, name="rehearsal", by=world.oskar)
    assert get_mismatches() == []
