"""Under cross review, people are excluded from their own work only."""

import json
from datetime import timedelta

import pytest
from django.utils import timezone

from releases.actions.confirm_waiver import confirm_waiver
from releases.actions.waive import waive_gate
from releases.errors import NotAnApprover, SelfApproval
from releases.models import Approval, ChangeRecord
from tests.releases.approvals.conditions.scenario import DATABASE, ENGINEERING, MixedTeam
from tests.releases.approvals.duties.helpers import trivy
from tests.support.api_clients import create_api_client
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.django_db

WAITING = "awaiting_approval"


@cached_fixture
def team():
    """Otto is the only database owner."""
    team = MixedTeam(approvals=[ENGINEERING, DATABASE])
    team.deploy(team.change("app.py"))
    return team


@cached_fixture
def models():
    """Ann and Ben are the engineers, and Rita is the only model reviewer."""
    return MixedTeam("model-and-service", size=2)


def migrate(team, author="otto"):
    return team.build(author, changed_paths=["migrations/2.sql"], other_commits=[])


def get_names(request, rule, group="eligible"):
    [row] = (row for row in request.rules if row["name"] == rule)
    return [user["username"] for user in row[group]]


def assert_independent(team, request):
    result = ChangeRecord.objects.get(pk=team.ship(request).pk).result
    assert (result["independent"], result["is_self_approved"]) == ("yes", False)


def test_rule_does_not_name_an_author_who_is_not_its_member(team):
    request = team.request(migrate(team, "ben"))
    assert get_names(request, "database", "unreviewed_authors") == []


@pytest.mark.parametrize("kind", ["promotion", "emergency"])
def test_only_member_approves_their_own_part_with_one_more_person(team, kind):
    request = team.request(migrate(team), kind=kind, reason="An outage.")
    assert {team.otto.pk, team.ann.pk, team.rita.pk} <= set(request.waiting_for)
    assert get_names(request, "database", "unreviewed_authors") == ["otto"]
    assert "any other approver can be the additional person" in team.read(request, team.rita)
    assert f"/change-requests/{request.label}/" in team.browser(team.rita).get("/").text
    assert team.approve(request, team.otto, team.ann) == WAITING
    assert "Yours is the last required review" in team.read(request, team.rita)
    assert team.approve(request, team.rita) == "queued"
    assert get_names(request, "database", "signed_by") == ["rita", "otto"]
    assert_independent(team, request)


def test_other_approvers_do_not_replace_the_only_member(team):
    request = team.request(migrate(team))
    assert team.approve(request, team.ann, team.ben) == WAITING
    assert request.waiting_for == [team.otto.pk]
    url = f"/api/v1/change-requests/{request.number}/"
    _, database = create_api_client(team.ann).get(url).json()["rules"]
    assert [row["username"] for row in database["eligible"]] == ["otto"]
    assert (database["reviews_given"], database["reviews_required"]) == (1, 2)
    assert team.approve(request, team.cai, team.rita) == WAITING


def test_requester_can_be_the_additional_person_by_endorsing(team):
    request = team.request(migrate(team), by=team.ben)
    assert team.approve(request, team.otto, team.ann) == WAITING
    assert team.endorse(request, team.ben) == "queued"
    assert_independent(team, request)


def test_another_member_must_approve_if_there_is_one(team):
    team.olga = team.add_member("olga", "operator")
    request = team.request(migrate(team))
    assert get_names(request, "database") == ["olga"]
    with pytest.raises(NotAnApprover):
        team.approve(request, team.rita)
    assert team.approve(request, team.otto, team.ann, team.ben) == WAITING


def test_blocker_suggests_another_requester_if_the_only_member_requested(team):
    team.add_member("otto", "developer")
    [blocker] = team.request(migrate(team, "ben"), by=team.otto).blocking
    assert "let CI or someone whose approval is not needed" in blocker


def test_strict_policy_still_excludes_every_author():
    team = MixedTeam(approvals=[ENGINEERING, DATABASE], separation_of_duties={})
    assert team.request(migrate(team)).state == "blocked"


def test_trainer_approves_the_image_and_another_person_the_model(models):
    request = models.request(models.train(trainer="ben"), models.build("ann"))
    assert get_names(request, "engineering") == ["ben"]
    assert models.approve(request, models.ben) == WAITING
    assert request.waiting_for == [models.rita.pk]
    assert models.approve(request, models.rita) == "queued"
    assert_independent(models, request)


def test_model_reviewer_who_wrote_code_approves_the_model(models):
    request = models.request(models.train(), models.build("rita"))
    assert models.approve(request, models.rita, models.ann) == "queued"
    assert_independent(models, request)


def test_trainer_cannot_review_their_own_model_if_someone_else_can(models):
    vic = models.add_member("vic", "validator")
    request = models.request(models.train(trainer="rita"))
    assert request.waiting_for == [vic.pk]
    with pytest.raises(SelfApproval, match="trained"):
        models.approve(request, models.rita)


def test_only_reviewer_does_not_deploy_their_own_model_alone(models):
    request = models.request(models.train(trainer="rita"))
    assert models.approve(request, models.rita) == WAITING
    assert models.approve(request, models.ben) == "queued"
    assert_independent(models, request)


def test_requester_can_be_the_second_person_for_an_unknown_trainer(models):
    request = models.request(models.train(trainer="root"), by=models.ann)
    assert models.approve(request, models.rita) == WAITING
    assert models.endorse(request, models.ann) == "queued"


def test_endorsement_by_a_trainer_from_an_earlier_version_stays_valid(models):
    request = models.request(models.train(trainer="ben"), models.build("ann"))
    Approval.objects.create(
        change_request=request, statement=request.statement, person=models.ben, decision="confirmed"
    )
    assert models.approve(request, models.ann, models.rita) == "queued"


def test_waiver_by_the_trainer_needs_a_second_person(models):
    request = models.request(models.train(accuracy=0.5, trainer="rita"))
    tomorrow = timezone.now() + timedelta(days=1)
    waiver = waive_gate(
        request.number, gate="quality", reason="Known.", expires_at=tomorrow, by=models.rita
    )
    assert models.refresh(request).state == "blocked"
    confirm_waiver(waiver, by=models.ann)
    assert models.refresh(request).state == WAITING


def test_only_member_does_not_accept_a_late_risk_in_their_own_part_alone(team):
    version = migrate(team)
    request = team.request(version, not_before=timezone.now() + timedelta(days=1))
    assert team.approve(request, team.otto, team.ann, team.rita) == "scheduled"
    team.upload(version, json.dumps(trivy("CVE-2026-1")).encode(), kind="vulnerabilities")
    assert team.refresh(request).state == WAITING
    assert team.otto.pk not in request.waiting_for
    assert team.approve(request, team.rita) == "scheduled"


def test_emergency_is_reviewed_by_someone_who_neither_wrote_nor_approved_it(team):
    request = team.request(migrate(team), kind="emergency", reason="An outage.")
    team.approve(request, team.otto, team.ann, team.ben)
    assert team.ship(request).review.owner not in {team.otto, team.ann, team.ben}
