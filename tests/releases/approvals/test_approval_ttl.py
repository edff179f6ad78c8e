"""Approvals expire after the policy's ``approval_ttl_hours``."""

from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate

pytestmark = pytest.mark.core


def approved_request(scene, *names):
    scene.use_policy(approval_ttl_hours=48)
    request = scene.request()
    for name in names:
        approve(request.number, statement_digest=request.statement.digest, by=scene.people[name])
    request.refresh_from_db()
    return request


def test_approval_counts_until_it_expires(scene):
    request = approved_request(scene, "tom")
    now = timezone.now()
    assert len(evaluate(ChangeContext(request, at=now + timedelta(hours=47))).approvals) == 1
    assert evaluate(ChangeContext(request, at=now + timedelta(hours=49))).approvals == ()


def test_queued_request_awaits_approval_again_when_approvals_expire(scene, monkeypatch):
    request = approved_request(scene, "tom", "sofia")
    assert request.state == "queued"
    later = timezone.now() + timedelta(hours=49)
    monkeypatch.setattr(timezone, "now", lambda: later)
    reevaluate(request.number, by=scene.ci)
    request.refresh_from_db()
    assert request.state == "awaiting_approval"
    assert [rule["missing"] for rule in request.rules] == [1, 1]
    assert "the approval's validity" in request.approvals.first().void_reason
    assert Event.objects.filter(type="releases.approvals_voided").count() == 1


def test_request_warns_if_start_is_beyond_approval_ttl(scene):
    scene.use_policy(approval_ttl_hours=48)
    start = timezone.now() + timedelta(days=5)
    [notice] = scene.request(not_before=start).notices
    assert f"cannot start before {start:%Y-%m-%d %H:%M} UTC" in notice
    assert f"given before {start - timedelta(hours=48):%Y-%m-%d %H:%M} UTC" in notice


def test_ttl_warning_is_shown_only_while_approval_would_be_too_early(scene, monkeypatch):
    scene.use_policy(approval_ttl_hours=48)
    start = timezone.now() + timedelta(days=5)
    request = scene.request(not_before=start)
    assert approve(request.number, statement_digest=request.statement.digest, by=scene.tom).notices
    soon = start - timedelta(hours=24)
    monkeypatch.setattr(timezone, "now", lambda: soon)
    assert reevaluate(request.number, by=scene.ci).notices == []


def test_no_warning_if_approvals_last_until_start(scene):
    scene.use_policy(approval_ttl_hours=48)
    assert scene.request(not_before=timezone.now() + timedelta(hours=47)).notices == []
