"""Change requests show absent approvers and warn before absences make the quorum unreachable."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.models import Membership, Role
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.errors import SelfApproval
from tests.releases.scenario import SECURITY


def make_absence(person, begins, ends):
    now = timezone.now()
    at = {"starts_at": now + timedelta(days=begins), "ends_at": now + timedelta(days=ends)}
    return create_absence(person, **at, by=person)


def refresh(scene, request):
    reevaluate(request.number, by=scene.admin)
    request.refresh_from_db()
    return request


def test_absent_approver_is_marked_and_can_still_approve(scene):
    scene.use_policy()
    absence = make_absence(scene.tom, -1, 3)
    request = scene.request()
    engineering = request.rules[0]["eligible"]
    absent_until = {approver["username"]: approver.get("away_until") for approver in engineering}
    assert absent_until["tom"] == absence.ends_at.isoformat()
    assert absent_until["priya"] is None
    approve(request.number, statement_digest=request.statement.digest, by=scene.tom)


@pytest.mark.reasons("absent_approvers")
def test_request_warns_of_upcoming_absence_of_all_approvers(scene):
    scene.use_policy(approvals=[SECURITY])
    request = scene.request()
    assert request.notices == []
    make_absence(scene.sofia, 5, 9)
    [notice] = refresh(scene, request).notices
    assert notice.startswith("Too many approvers are absent from 20")
    assert "no user is eligible for it. Approve before then, or assign a delegate " in notice
    approve(request.number, statement_digest=request.statement.digest, by=scene.sofia)
    request.refresh_from_db()
    assert request.state == "queued"


def test_no_warning_if_another_approver_remains_or_absence_is_distant(scene):
    scene.use_policy(approvals=[SECURITY])
    scene.person("rashid", "security")
    make_absence(scene.sofia, 1, 9)
    make_absence(scene.rashid, 30, 40)
    assert scene.request().notices == []


def test_delegate_can_approve_except_for_the_absent_users_request(scene):
    security = Membership.objects.get(user=scene.sofia, role=Role.objects.get(slug="security"))
    vera = scene.person("vera", "viewer")
    scene.use_policy(approvals=[SECURITY])
    assign_delegate(make_absence(scene.sofia, -1, 3), security, person=vera, by=scene.admin)
    request = scene.request()
    approve(request.number, statement_digest=request.statement.digest, by=vera)
    request.refresh_from_db()
    assert request.state == "queued"
    scene.person("sofia", "developer")
    own = scene.request(by=scene.sofia)
    with pytest.raises(SelfApproval, match="are a delegate of someone involved"):
        approve(own.number, statement_digest=own.statement.digest, by=vera)
