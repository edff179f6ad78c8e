import pytest
from django.utils import timezone

from assurance.reconciliation import reconcile
from catalog.actions.create_role import add_missing_built_in_roles, create_role
from catalog.actions.restore_narrow_grants import restore_narrow_grants
from catalog.actions.update_environment import update_environment
from catalog.errors import AlreadyExists, NotPermitted
from catalog.models import EnvironmentUserObjectPermission, ProjectUserObjectPermission, Role
from catalog.permissions import Permission, has_permission
from catalog.protection.access import role_needs_review
from catalog.roles import NARROW_PERMISSIONS
from deployments.actions.submit_manual_result import submit_manual_result
from integrations.ci_gates.actions.check_gate import check_gate
from releases.actions.add_quarantine import add_quarantine
from releases.actions.create_period import create_calendar_period
from releases.actions.lock_environment import lock_environment
from releases.actions.remove_quarantine import remove_quarantine
from releases.actions.unlock_environment import unlock_environment
from releases.actions.unpin import unpin_environment
from releases.actions.withdraw import withdraw
from tests import factories
from tests.guarantees.one_person.case import tomorrow
from tests.releases.incidents.team import WITH_APPROVER

PAGE = "/projects/orders/environments/production/"


def test_on_call_can_end_an_incident(team):
    bad, ola = team.ship(team.submit()), team.ola
    assert withdraw(team.submit().number, by=ola).state == "withdrawn"
    lock_environment(team.production, reason="Incident.", by=ola)
    assert "Unlock environment" in team.browser(ola).get(PAGE).text
    unlock_environment(team.production, by=ola)
    add_quarantine(bad.release, reason="Broken.", by=ola)
    rollback = team.restore(team.cai)
    assert team.approve(rollback, ola) == "queued"
    team.ship(rollback)
    assert unpin_environment(team.production, reason="Fixed.", by=ola).ended_by == ola


def test_on_call_cannot_lift_controls(team):
    started, blocked = team.submit(), team.request(team.build("ben", report=None), by=team.cai)
    team.approve(started, team.ann)
    assert team.starts(started)
    quarantine = add_quarantine(team.build("ben"), reason="Broken.", by=team.ola)
    lock_environment(team.production, reason="Maintenance.", by=team.ann)
    period = {"name": "Now", "reason": "Quiet.", "starts_at": timezone.now(), "ends_at": tomorrow()}
    for action in (
        lambda by: remove_quarantine(quarantine, reason="Fine.", by=by),
        lambda by: unlock_environment(team.production, by=by),
        lambda by: withdraw(blocked.number, by=by),
        lambda by: team.waive(blocked, by=by),
        lambda by: update_environment(team.production, auto_promote=True, by=by),
        lambda by: create_calendar_period("freeze", projects=[team.project], **period, by=by),
        lambda by: submit_manual_result(
            started.deployments.get().pk, result="succeeded", comment="Done.", by=by
        ),
    ):
        with pytest.raises(NotPermitted):
            action(team.ola)
    assert "Unlock environment" not in team.browser(team.ola).get(PAGE).text


def test_on_call_runs_the_deployment_job_only_of_a_rollback(team):
    team.ship(team.submit())
    job = {"run": "1", "by": team.ola}
    with pytest.raises(NotPermitted, match="only for a rollback"):
        check_gate(team.production, change_request=team.submit().label, **job)
    assert (
        check_gate(team.production, change_request=team.restore().label, **job).decision
        == "approved"
    )


def test_on_call_does_not_approve_new_code(team):
    assert team.ola.pk not in team.submit().waiting_for


def test_waiver_request_names_who_can_waive(team):
    request = team.request(team.build("ben", report=None))
    page = team.browser(team.ben).get(f"/change-requests/{request.label}/request-waiver/").text
    assert f"until {team.sam.display_name} grants" in page


def test_waiver_request_is_not_offered_if_no_member_can_waive(make_team):
    team = make_team(roles=())
    page = team.read(team.request(team.build("ben", report=None)), team.ben)
    assert "No member can waive" in page
    assert "Request waiver" not in page


def test_role_that_may_roll_back_alone_is_reviewed(make_team):
    team = make_team(rollback=WITH_APPROVER | {"immediate": {"roles": ["viewer"]}})
    assert role_needs_review(team.project, Role.objects.get(slug="viewer"))


def test_custom_role_keeps_its_slug_and_permissions(db):
    create_role(slug="on-call", title="Pager", permissions=["view_project"], by=factories.admin())
    add_missing_built_in_roles()
    role = Role.objects.get(slug="on-call")
    assert (role.permissions, role.built_in) == (["view_project"], False)
    assert all(result.ok for result in reconcile())


def test_assigned_role_cannot_be_replaced(team):
    with pytest.raises(AlreadyExists):
        create_role(slug="on-call", title="Pager", permissions=["view_project"], by=team.admin)


def test_upgrade_adds_the_role(db):
    Role.objects.filter(slug="on-call").delete()
    add_missing_built_in_roles()
    assert "handle_incidents" in Role.objects.get(slug="on-call", built_in=True).permissions
    assert all(result.ok for result in reconcile())


def test_grants_that_the_previous_release_deleted_are_restored(team, django_assert_num_queries):
    for table in (ProjectUserObjectPermission, EnvironmentUserObjectPermission):
        table.objects.filter(permission__codename__in=NARROW_PERMISSIONS).delete()
    restore_narrow_grants()
    assert has_permission(team.ola, Permission.HANDLE_INCIDENTS, team.production)
    assert has_permission(team.ola, Permission.ADD_QUARANTINE, team.project)
    with django_assert_num_queries(1):
        restore_narrow_grants()
