"""Who waits for a signature sees who is away, and days before nobody is left to sign."""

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


def away(person, begins, ends):
    now = timezone.now()
    at = {"starts_at": now + timedelta(days=begins), "ends_at": now + timedelta(days=ends)}
    return create_absence(person, **at, by=person)


def again(scene, request):
    reevaluate(request.number, by=scene.admin)
    request.refresh_from_db()
    return request


def test_who_is_away_is_shown_as_away_and_may_sign_all_the_same(scene):
    scene.in_force()
    absence = away(scene.tom, -1, 3)
    request = scene.request()
    engineering = request.rules[0]["eligible"]
    gone = {each["username"]: each.get("away_until") for each in engineering}
    assert gone["tom"] == absence.ends_at.isoformat()
    assert gone["priya"] is None
    approve(request.number, statement_digest=request.statement.digest, by=scene.tom)


def test_that_nobody_will_be_left_to_sign_is_said_days_before(scene):
    scene.in_force(approvals=[SECURITY])
    request = scene.request()
    assert request.notices == []
    away(scene.sofia, 5, 9)
    [notice] = again(scene, request).notices
    assert notice.startswith("Too many people are away from 20")
    assert "nobody may sign it. Sign before, or name a deputy." in notice
    approve(request.number, statement_digest=request.statement.digest, by=scene.sofia)
    request.refresh_from_db()
    assert request.state == "queued"


def test_an_absence_that_leaves_somebody_or_lies_far_ahead_is_no_news(scene):
    scene.in_force(approvals=[SECURITY])
    scene.person("rashid", "security")
    away(scene.sofia, 1, 9)
    away(scene.rashid, 30, 40)
    assert scene.request().notices == []


def test_a_deputy_signs_for_others_and_never_for_whom_they_stand_in(scene):
    security = Membership.objects.get(user=scene.sofia, role=Role.objects.get(slug="security"))
    vera = scene.person("vera", "viewer")
    scene.in_force(approvals=[SECURITY])
    assign_delegate(away(scene.sofia, -1, 3), security, person=vera, by=scene.admin)
    request = scene.request()
    approve(request.number, statement_digest=request.statement.digest, by=vera)
    request.refresh_from_db()
    assert request.state == "queued"
    scene.person("sofia", "developer")
    own = scene.request(by=scene.sofia)
    with pytest.raises(SelfApproval, match="stand in for somebody whose change this is"):
        approve(own.number, statement_digest=own.statement.digest, by=vera)
