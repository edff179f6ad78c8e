"""A role that a user has through a team can be delegated, and a retired team is named as the blocker."""

from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from catalog.actions.add_team_member import add_team_member
from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.actions.create_team import create_team
from catalog.actions.end_membership import end_membership
from catalog.actions.grant_membership import grant_membership
from catalog.actions.remove_team_member import remove_team_member
from catalog.actions.retire_team import retire_team
from catalog.actions.sync_delegations import sync_all_delegations
from catalog.errors import InvalidInput
from catalog.models import Absence, Role
from catalog.permissions import Permission, has_permission
from releases.errors import AlreadyDecided, SelfApproval
from tests import factories
from tests.releases.approvals.duties.helpers import approve_as, refresh

pytestmark = pytest.mark.core

DBA_RULE = {"name": "data", "teams": ["dba"], "required": 1}


@pytest.fixture
def membership(scene):
    """The team's role. Frank is its only member, and has no role of his own."""
    team = create_team(slug="dba", name="DBAs", by=scene.admin)
    add_team_member(team, factories.person("frank"), by=scene.admin)
    role = Role.objects.get(slug="security")
    return grant_membership(scene.project, role=role, team=team, by=scene.admin)


@pytest.fixture
def frank(membership):
    return factories.person("frank")


@pytest.fixture
def vera(scene):
    return scene.person("vera", "viewer")


def start_absence(person, days=0):
    start = timezone.now() + timedelta(days=days)
    return create_absence(person, starts_at=start, ends_at=start + timedelta(days=3), by=person)


def test_delegate_is_assigned_on_the_page_and_approves_for_the_team(
    scene, membership, frank, vera, client
):
    scene.use_policy(approvals=[DBA_RULE])
    absence, request = start_absence(frank), scene.request()
    client.force_login(frank)
    page = client.get(reverse("catalog:my-absences")).text
    assert "Security (team DBAs) in" in page and "can still need a delegate" in page
    client.force_login(scene.admin)
    form = {"role": f"{absence.pk}-{membership.pk}", "person": "vera"}
    url = reverse("catalog:name-deputy", args=[scene.project.slug])

    assert client.post(url, form).status_code == 302
    assert approve_as(request, vera).state == "queued"


def test_role_of_another_team_cannot_be_delegated(scene, membership, vera):
    with pytest.raises(InvalidInput, match="does not have this role"):
        assign_delegate(start_absence(scene.tom), membership, person=vera, by=scene.admin)


def test_delegate_counts_once_with_the_absent_member_but_not_with_the_others(
    scene, membership, frank, vera
):
    scene.use_policy(approvals=[DBA_RULE | {"required": 2}])
    add_team_member(membership.team, scene.tom, by=scene.admin)
    assign_delegate(start_absence(frank), membership, person=vera, by=scene.admin)
    request = approve_as(scene.request(), vera)
    with pytest.raises(AlreadyDecided):
        approve_as(request, frank)
    assert approve_as(request, scene.tom).state == "queued"


def test_delegate_cannot_approve_the_absent_members_request(scene, membership, frank, vera):
    scene.use_policy(approvals=[{"name": "any", "roles": ["security"], "required": 1}])
    scene.person("frank", "release-manager")
    assign_delegate(start_absence(frank), membership, person=vera, by=scene.admin)
    with pytest.raises(SelfApproval):
        approve_as(scene.request(by=frank), vera)


def test_delegation_ends_when_the_absent_user_leaves_the_team(scene, membership, frank, vera):
    scene.use_policy(approvals=[{"name": "any", "roles": ["security"], "required": 2}])
    add_team_member(membership.team, scene.tom, by=scene.admin)
    scene.person("frank", "release-manager")
    assign_delegate(start_absence(frank), membership, person=vera, by=scene.admin)
    request = approve_as(scene.request(), vera)
    assert sync_all_delegations() == 0

    remove_team_member(membership.team, frank, by=scene.admin)

    assert refresh(request).approvals.get().voided_at
    assert not has_permission(vera, Permission.APPROVE_CHANGE, request.environment)
    assert sync_all_delegations() == 0


def test_delegation_ends_at_once_with_the_teams_role(scene, membership, frank, vera):
    assign_delegate(start_absence(frank), membership, person=vera, by=scene.admin)
    end_membership(membership, by=scene.admin)
    assert not has_permission(vera, Permission.APPROVE_CHANGE, scene.staging)


@pytest.mark.parametrize(("has_left", "started"), [(False, 1), (True, 0)])
def test_delegation_starts_only_for_a_member(scene, membership, frank, vera, has_left, started):
    assign_delegate(start_absence(frank, days=1), membership, person=vera, by=scene.admin)
    if has_left:
        remove_team_member(membership.team, frank, by=scene.admin)
    Absence.objects.update(starts_at=timezone.now())
    assert sync_all_delegations() == started


def test_blocker_names_a_retired_team(scene, membership, frank):
    scene.use_policy(approvals=[DBA_RULE])
    request = scene.request()
    remove_team_member(membership.team, frank, by=scene.admin)
    assert "add a user to the rule or to its team" in refresh(request).blocking[0]

    retire_team(membership.team, by=scene.admin)

    [blocker] = refresh(request).blocking
    assert "Ask a policy editor to replace the retired team (dba)" in blocker
    assert "add a user" not in blocker
