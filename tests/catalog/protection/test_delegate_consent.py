"""An absent person's consent and an administrator's are two people for naming a delegate."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.actions.decide_config_change import approve_config_change, reject_config_change
from catalog.actions.end_absence import end_absence
from catalog.actions.end_membership import end_membership
from catalog.errors import NotPermitted
from catalog.models import Deputy, Membership
from catalog.protection.errors import ConfigChangeOutdated
from catalog.protection.reviewers import find_reviewers
from catalog.zones import format_local_time
from portal.inbox.query import count_pending_tasks
from tests.catalog.protection.helpers import proposed
from tests.releases.team import Team
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.django_db


@cached_fixture
def team():
    """Ann is the only reviewer besides the superuser. Pat and Quinn manage members."""
    roles = [
        ("pat", "project-admin"),
        ("pat", "developer"),
        ("quinn", "project-admin"),
        ("sam", "security"),
    ]
    return Team(roles=roles)


def propose(absent, role, delegate, *, by):
    now = timezone.now()
    absence = absent.absences.first() or create_absence(
        absent, starts_at=now, ends_at=now + timedelta(days=3), by=absent
    )
    membership = Membership.objects.get(user=absent, role__slug=role)
    return proposed(lambda: assign_delegate(absence, membership, person=delegate, by=by))


@pytest.mark.parametrize(("name", "role"), [("ann", "release-manager"), ("sam", "security")])
def test_absent_person_consents_from_their_inbox(team, name, role):
    absent = getattr(team, name)
    change = propose(absent, role, team.ben, by=team.admin)
    assert absent.pk in change.notified_ids
    assert (count_pending_tasks(absent), count_pending_tasks(team.ben)) == (1, 0)
    for user in (team.admin, team.ben):
        with pytest.raises(NotPermitted):
            approve_config_change(change, by=user)
    browser = team.browser(absent)
    assert "superuser" not in browser.get(change.get_absolute_url()).text
    browser.post(f"{change.get_absolute_url()}approve/")
    assert Deputy.objects.get().person == team.ben


def test_proposal_is_closed_when_the_absence_ends(team):
    change = propose(team.sam, "security", team.ben, by=team.pat)
    other = propose(team.ann, "release-manager", team.ben, by=team.pat)
    end_absence(team.sam.absences.get(), by=team.sam)
    change.refresh_from_db()
    other.refresh_from_db()
    assert (change.state, other.state) == ("outdated", "pending")


def test_pages_show_a_pending_proposal_with_readable_times(team):
    change = propose(team.sam, "security", team.ben, by=team.pat)
    pages = [(team.sam, "/account/absences/"), (team.pat, "/projects/orders/absences/")]
    for user, url in pages:
        assert f'{change.get_absolute_url()}">View proposal' in team.browser(user).get(url).text
    page = team.browser(team.sam).get(change.get_absolute_url()).text
    assert f"<span>{format_local_time(team.sam.absences.get().ends_at)}</span>" in page

    reject_config_change(change, by=team.sam)
    for user, url in pages:
        assert "View proposal" not in team.browser(user).get(url).text


def test_absent_person_can_refuse(team):
    change = propose(team.sam, "security", team.ben, by=team.pat)
    assert reject_config_change(change, by=team.sam).state == "rejected"


def test_administrator_becomes_the_delegate_for_two_roles(team):
    for role in ("developer", "release-manager"):
        change = propose(team.ann, role, team.admin, by=team.admin)
        assert approve_config_change(change, by=team.ann).state == "applied"


def test_absent_administrator_does_not_consent_to_their_own_proposal(team):
    change = propose(team.pat, "project-admin", team.ben, by=team.pat)
    assert not {team.pat, team.ben} & set(find_reviewers(change))
    with pytest.raises(NotPermitted):
        approve_config_change(change, by=team.pat)


def test_delegate_agrees_only_while_they_manage_members(team):
    change = propose(team.pat, "developer", team.quinn, by=team.pat)
    assert team.quinn in find_reviewers(change)
    end_membership(Membership.objects.get(user=team.quinn), by=team.admin)
    with pytest.raises(ConfigChangeOutdated):
        approve_config_change(change, by=team.quinn)
