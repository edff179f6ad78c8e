"""A superseding request keeps the ticket and start time, and never discards a person's settings."""

from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.runner.deploy import run_deployment
from releases.actions.reschedule import reschedule
from releases.actions.submit import submit
from releases.history import DeploymentHistory
from releases.history.rollback_planner import plan_rollback
from tests.portal.pages.sample_project import FAILED
from tests.releases.reruns import request_build, request_rebuild
from tests.releases.team import Team


@pytest.fixture
def team(db):
    team = Team(2, roles=[("sam", "security")])
    team.first = team.ship(team.request(team.build("ben")))
    return team


@pytest.fixture
def plan():
    return {"ticket": "OPS-7", "not_before": timezone.now() + timedelta(days=20)}


def get_plan(request):
    return {"ticket": request.ticket, "not_before": request.not_before}


def test_rebuild_keeps_ticket_and_start_but_no_decision(team, plan):
    first = request_build(team, team.build("ben", report=FAILED), **plan)
    team.waive(first, by=team.sam)
    assert team.approve(team.refresh(first), team.ann) == "scheduled"
    second = request_rebuild(team, first)
    assert (team.refresh(first).state, second.state) == ("superseded", "awaiting_approval")
    assert get_plan(second) == plan and second.expires_at > plan["not_before"]
    assert not second.waivers.exists()
    assert team.approve(second, team.ann) == team.refresh(second).state == "scheduled"


def test_later_commit_without_approval_rules_waits_for_inherited_start(db, plan):
    team = Team(2, protected=False, approvals=[])
    first = team.request(team.build("ben"), **plan)
    second = team.request(team.build("ben", other_commits=[]))
    assert (second.state, get_plan(second)) == ("scheduled", plan)
    team.ship(reschedule(second.number, by=team.ann))
    assert team.refresh(first).state == "superseded"


@pytest.mark.parametrize("is_blocked", [True, False])
def test_persons_request_passes_its_plan_on_only_if_it_will_be_superseded(team, plan, is_blocked):
    version = team.build("ben", report=FAILED) if is_blocked else team.build("ben")
    request_build(team, version, by=team.ben, **plan)
    assert (get_plan(team.request(team.build("ben"))) == plan) == is_blocked


def test_policy_that_supersedes_queued_requests_keeps_ticket(db):
    team = Team(2, protected=False, approvals=[], newer_supersedes=True)
    first = request_build(team, team.build("ben"), by=team.ben, ticket="OPS-7")
    second = team.request(team.build("ben"))
    run_deployment(first.number, worker="celery@one")
    assert (team.refresh(first).state, second.ticket) == ("superseded", "OPS-7")


def test_own_ticket_and_start_come_first(team, plan):
    first = request_build(team, team.build("ben"), **plan)
    own = {"ticket": "OPS-8", "not_before": timezone.now() + timedelta(days=1)}
    assert get_plan(request_rebuild(team, first, **own)) == own


def test_hotfix_other_artifact_and_recovery_do_not_wait(team, plan):
    running = team.build("ben")
    team.ship(team.request(running))
    first = request_build(team, team.build("ben"), **plan)
    for request in (
        team.request(team.build("ben", authors_since=running.commit, other_commits=[])),
        team.request(team.build("ben", artifact="web")),
        team.roll_back(team.first, by=team.ann),
    ):
        assert get_plan(request) == {"ticket": "", "not_before": None}
    emergency = request_rebuild(team, first, kind="emergency", incident="INC-1")
    assert get_plan(emergency) == {"ticket": "OPS-7", "not_before": None}


@pytest.mark.parametrize("setting", ["commit", "values"])
def test_request_with_own_settings_is_not_superseded(team, plan, setting):
    version = team.build("ben", report=FAILED)
    fields = {setting: version.commit if setting == "commit" else {"replicas": 3}}
    first = request_build(team, version, by=team.ben, **fields, **plan)
    assert request_rebuild(team, first, **fields).not_before is None
    team.ship(team.request(team.build("ben")))
    assert team.refresh(first).state == "blocked"


def test_queued_request_with_own_commit_is_deployed(db):
    team = Team(2, protected=False, approvals=[], newer_supersedes=True)
    version = team.build("ben")
    first = request_build(team, version, by=team.ben, commit=version.commit)
    team.request(team.build("ben"))
    team.ship(first)


@pytest.mark.parametrize("values", [None, {"replicas": 3}])
def test_rollback_passes_blocked_promotion_of_its_release(team, plan, values):
    team.ship(team.request(team.build("ben")))
    team.upload(team.first.release.artifact_versions.get(), FAILED)
    blocked = submit(team.first.release, team.production, by=team.ben, values=values, **plan)
    target = plan_rollback(DeploymentHistory.load(team.production.pk))
    rollback = submit(target, team.production, kind="rollback", reason="Errors.", by=team.ann)
    assert team.refresh(blocked).state == ("blocked" if values else "superseded")
    assert get_plan(rollback) == {"ticket": "" if values else "OPS-7", "not_before": None}
