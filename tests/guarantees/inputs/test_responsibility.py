"""Each action declared "makes its author responsible" does. Others are tested beside their features."""

import io
import re
from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.add_authors import add_authors
from catalog.errors import NotPermitted
from common.governance import Safeguard
from deployments.findings.adoptions import submit_adoption
from deployments.findings.transitions import open_finding
from deployments.trains.actions.advance_train import advance_train
from deployments.trains.actions.control import resume_train, roll_back_train
from deployments.trains.actions.create_train import NewRequest, StageSpec, create_train
from deployments.trains.actions.members import retry_member
from releases.actions.add_mixed_reports import add_mixed_reports
from releases.actions.close_condition import close_condition
from releases.actions.create_release import create_release
from releases.actions.review_card import review_model_card
from releases.actions.save_card import save_model_card
from releases.actions.submit import submit
from releases.actions.submit_unless_outdated import submit_unless_outdated
from releases.actions.withdraw import withdraw
from releases.evidence.multi_file import ReportFile
from releases.models import ChangeRequest, Condition
from releases.validation.conditions import NewCondition
from tests import factories
from tests.guarantees.inputs.actions import CHECKOUT, get_actions
from tests.guarantees.inputs.recorder import get_declaration
from tests.guarantees.inputs.responsibility import is_excluded, shows_responsibility
from tests.portal.pages.sample_project import PASSED
from tests.releases.model_card_scenario import CONTENT
from tests.releases.team import Team, author
from tests.releases.validation.helpers import create_record, validate
from tests.releases.validation.test_validations import GATE


def test_every_declared_action_has_a_test():
    source = "\n".join(path.read_text() for path in (CHECKOUT / "tests").rglob("test_*.py"))
    marks = re.findall(r"^@shows_responsibility\(([^)]*)", source, re.MULTILINE)
    assert set(re.findall(r"\w+", " ".join(marks))) == {
        action.__name__
        for action in get_actions().values()
        if get_declaration(action) == Safeguard.AUTHOR_RESPONSIBLE
    }


@shows_responsibility(
    "register_artifact_version",
    "add_authors",
    "add_evidence",
    "add_mixed_reports",
    "create_release",
    "submit",
    "open_change_request",
)
def test_each_step_of_a_release_excludes_the_person_who_took_it(db):
    team = Team(7)
    api, web = team.build("gus", by=team.ann, report=None), team.build(artifact="web", report=None)
    add_authors(web, authors=[author("gus")], by=team.ben)
    team.upload(api, by=team.cai)
    add_mixed_reports(web, [ReportFile(io.BytesIO(PASSED), "unit.xml")], by=team.dev)
    release = create_release(
        team.project, version="1", artifact_versions=[api.pk, web.pk], by=team.eva
    )
    request = submit(release, team.production, by=team.fay)
    assert [user for user in team.members if not is_excluded(user, request)] == [team.gus]


@shows_responsibility("submit_unless_outdated")
def test_request_without_downgrade_excludes_its_requester(db):
    team = Team(3)
    release = create_release(
        team.project, version="1", artifact_versions=[team.build("cai").pk], by=team.ci
    )
    with pytest.raises(NotPermitted):
        submit_unless_outdated(release, team.production, by=factories.person("outsider"))
    assert is_excluded(team.ann, submit_unless_outdated(release, team.production, by=team.ann))


@shows_responsibility("submit_adoption")
def test_adoption_excludes_its_requester(db):
    team = Team(3)
    release = create_release(
        team.project, version="1", artifact_versions=[team.build("cai").pk], by=team.ben
    )
    finding = open_finding(
        team.production, "not_approved", place="api", sentence="Drift.", severity="high", facts={}
    )
    request = submit_adoption(finding, release, team.production, reason="Keep it.", by=team.ann)
    assert is_excluded(team.ann, request)


@shows_responsibility("create_train", "retry_member", "roll_back_train")
def test_the_requests_of_a_train_exclude_the_person_who_caused_them(db):
    team = Team(4, roles=[("ben", "release-manager"), ("cai", "release-manager")])
    team.ship(team.request(team.build("dev")))
    release = create_release(
        team.project, version="2", artifact_versions=[team.build("dev").pk], by=team.ci
    )

    def get_newest_request(user):
        advance_train(train.pk)
        request = team.refresh(ChangeRequest.objects.latest("number"))
        assert is_excluded(user, request)
        return request

    train = create_train(
        name="Spring",
        stages=[StageSpec(new_requests=[NewRequest(release, team.production)])],
        reason="A release.",
        by=team.ann,
    )
    first = withdraw(get_newest_request(team.ann).number, by=team.ann)
    advance_train(train.pk)
    retry_member(train, change_request=first.number, by=team.ben)
    second = get_newest_request(team.ben)
    team.approve(second, team.cai)
    resume_train(train, by=team.ben)
    advance_train(train.pk)
    team.ship(team.refresh(second))
    roll_back_train(train, reason="Errors.", by=team.cai)
    assert get_newest_request(team.cai).kind == "rollback"


@shows_responsibility("close_condition", "review_model_card")
def test_a_requester_who_lifts_a_block_on_a_model_needs_an_approver(db):
    gates = [GATE, {"name": "card", "expression": "card.reviewed"}]
    team = Team(roles=[("ben", "validator"), ("val", "validator")], gates=gates, approvals=[])
    model = team.build("cai", artifact="fraud-model", kind="model", uri="s3://models/fraud/1")
    condition = NewCondition("Monitor it.", "cai", timezone.now().date() + timedelta(days=9))
    validate(
        create_record(team.project, "fraud-model"),
        outcome="conditional",
        conditions=[condition],
        by=team.val,
    )
    close_condition(Condition.objects.get(), comment="Done.", by=team.ben)
    card = save_model_card(model, CONTENT, owner=team.cai, risk_tier="high", by=team.val).card
    review_model_card(card, revision=card.revision, by=team.ben)
    request = team.request(model, by=team.ben)
    assert request.state == "awaiting_approval", request.blocking
    assert "closed a condition" in request.notices[0]
    assert "approved the model card" in request.notices[1]
