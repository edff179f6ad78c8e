"""Whatever waits for a person is in that person's inbox."""

from dataclasses import replace

import pytest
from django.db import transaction

from portal.inbox.query import count_pending_tasks, load_inbox
from portal.inbox.registry import get_inbox_sections
from releases.actions.review_card import review_model_card
from releases.actions.save_card import save_model_card
from releases.actions.withdraw import withdraw
from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.reasons import Actor, Blocker, Notice, Wait
from releases.reasons.stored import set_reasons
from releases.workflow.assignees import WAITS_FOR_TIME, find_assignees
from tests import factories
from tests.portal.pages.sample_project import FAILED
from tests.releases.approvals.conditions.scenario import MixedTeam, rule
from tests.releases.model_card_scenario import CONTENT

pytestmark = pytest.mark.django_db

OWN_SECTIONS = {
    Wait.PINNED: "pinned_environments",
    Wait.OVERDUE_REVIEW: "to_review",
    Wait.RELEASE_TRAIN: "stopped_trains",
    Notice.PIPELINE_RUN_NEEDED: "pipeline_runs",
    Notice.PIPELINE_START_FAILED: "pipeline_runs",
    Notice.REJECTED: "stuck",
    Notice.DEPLOYMENT_FAILED: "stuck",
}
ADVICE = {Notice.REQUEST_EXPIRES, Notice.APPROVALS_EXPIRE, Notice.WOULD_BLOCK}


def get_tasks(user, sections=("next_steps",)):
    return [
        row
        for page in load_inbox(user, 0).sections
        if page.section.name in sections
        for row in page.rows
    ]


def test_every_reason_code_that_waits_for_a_person_reaches_their_inbox():
    """Approval needs have their own section. Risks and ineligibility delay nothing."""
    team = MixedTeam(protected=False)
    manager = factories.member("paula", team.project, "project-admin")
    outsider = factories.member("oscar", factories.project("other"), "project-admin")
    people = {
        Actor.REQUESTER: team.ben,
        Actor.PROJECT_MANAGER: manager,
        Actor.DEPLOYER: team.otto,
        Actor.APPROVER: team.sam,
        Actor.ADMINISTRATOR: team.admin,
        Actor.MODEL_OWNER: team.ben,  # without an owner, the author
    }
    assert {*OWN_SECTIONS.values()} <= {section.name for section in get_inbox_sections()}
    request = team.request(team.change())
    evaluation = evaluate(ChangeContext(request))
    subject = {"artifact_version": evaluation.context.versions[0].pk}
    for codes, state in ((Blocker, "blocked"), (Wait, "scheduled"), (Notice, "awaiting_approval")):
        for code in {row for row in codes if row.actor} - {*OWN_SECTIONS, *ADVICE, *WAITS_FOR_TIME}:
            with transaction.atomic():
                request.state = state
                set_reasons(request, [replace(code(), params=subject)])
                request.assignees = find_assignees(evaluation)
                request.save()
                [row] = get_tasks(people[code.actor], ("next_steps", "stuck"))
                assert row.ask == (code.meaning if codes is Blocker else code.next_step)
                assert get_tasks(outsider) == []
                transaction.set_rollback(True)


def test_card_and_validation_pass_from_inbox_to_inbox():
    gates = [
        {"name": "card", "expression": "card.complete && card.reviewed"},
        {"name": "validated", "expression": "validation.current"},
    ]
    team = MixedTeam(gates=gates, approvals=[rule("risk")])
    request = team.request(version := team.train())

    def read_inboxes():
        team.refresh(request)
        return {
            user.username: row.ask
            for user in (team.mei, team.rita, team.sam, team.ann)
            for row in get_tasks(user)
        }

    assert read_inboxes() == {
        "mei": "Complete or correct the model card.",
        "rita": "Validate the model.",
    }
    card = save_model_card(version, CONTENT, owner=team.mei, risk_tier="high", by=team.mei).card
    assert read_inboxes() == {"rita": "Review the model card."}
    assert get_tasks(team.rita)[0].url == f"/artifact-versions/{version.pk}/card/"
    assert count_pending_tasks(team.rita) == 1
    review_model_card(card, revision=1, by=team.rita)
    assert read_inboxes() == {"rita": "Validate the model."}
    withdraw(request.number, by=team.ci)
    assert read_inboxes() == {}


def test_blocked_request_without_a_known_author_goes_to_the_developers():
    team = MixedTeam()
    team.request(team.build("ben", report=FAILED))
    assert get_tasks(team.cai) == []
    request = team.request(team.build("stranger", artifact="worker", report=FAILED))
    assert [row.label for row in get_tasks(team.cai)] == [request.label]


@pytest.mark.parametrize(("kind", "is_task"), [("promotion", False), ("emergency", True)])
def test_freeze_is_a_task_only_for_an_urgent_change(kind, is_task):
    team = MixedTeam()
    request = team.request(team.change(), kind=kind, reason="Errors.")
    evaluation = evaluate(ChangeContext(request))
    request.state = "scheduled"
    set_reasons(request, [Wait.FREEZE()])
    assert (str(team.ann.pk) in find_assignees(evaluation)) == is_task
