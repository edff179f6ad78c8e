"""A retraining gets its card automatically, with the review of the same text."""

import io
from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.add_identity import add_identity
from models_registry.inventory.actions.save_record import save_inventory_record
from releases.actions.import_card import import_model_card
from releases.actions.prepare_cards import prepare_model_cards
from releases.actions.record_validation import record_validation
from releases.actions.review_card import review_model_card
from releases.actions.save_card import save_model_card, update_model_card
from releases.errors import SelfReview
from releases.models import ModelCard
from releases.tasks import reevaluate_project
from tests import factories
from tests.releases.approvals.conditions.scenario import MixedTeam, rule
from tests.releases.model_card_scenario import CONTENT
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.django_db

GATE = {"name": "card", "expression": "card.complete && card.reviewed && !card.overdue"}


def get_card(version):
    prepare_model_cards([version.pk])
    return ModelCard.objects.get(artifact_version=version)


def review(version, by, **fields):
    card = get_card(version)
    return review_model_card(card, revision=card.revision, comment="Read.", by=by, **fields)


@cached_fixture
def team():
    team = MixedTeam(gates=[GATE], approvals=[rule("risk")])
    team.project.environments.update(protected=False)
    for name, role in (("val", "validator"), ("lena", "data-scientist")):
        setattr(team, name, factories.member(name, team.project, role))
    team.first = team.train()
    save_model_card(team.first, CONTENT, owner=team.mei, risk_tier="high", by=team.lena)
    team.review = review(team.first, team.val, next_review_at=timezone.now() + timedelta(days=90))
    return team


def test_retrainings_take_one_decision_and_keep_the_due_date(team):
    for accuracy in (0.91, 0.92):
        version = team.train(accuracy)
        request = team.request(version)
        assert team.approve(request, team.rita) == "queued"
        team.ship(request)
        card = get_card(version)
        [revision] = card.revisions.all()
        assert revision.content["metrics"] == [{"type": "accuracy", "value": str(accuracy)}]
        assert "digest" not in revision.content["datasets"][0]
        assert revision.reviews.get().carried_from == team.review
        assert (card.next_review_at, card.reviewed_at) == (
            team.review.next_review_at,
            team.review.reviewed_at,
        )
    page = team.browser(team.rita).get(f"/artifact-versions/{version.pk}/card/").text
    assert "Review carried over" in page
    assert f"Carried over from the review of {team.first}" in page


@pytest.mark.parametrize("change", ["text", "owner", "tier", "dataset"])
def test_any_reviewed_part_ends_it(team, change):
    version = team.train()
    assert get_card(version).is_review_carried_over
    content = {"text": {"limitations": ["None"]}, "dataset": {"datasets": [{"name": "scraped"}]}}
    fields = {"owner": {"owner": team.lena}, "tier": {"risk_tier": "low"}}
    update_model_card(version, content.get(change, {}), **fields.get(change, {}), by=team.mei)
    assert not get_card(version).is_reviewed
    assert not get_card(team.train()).is_reviewed


def test_card_and_inventory_agree(team):
    record = team.project.inventory_models.get()
    assert (record.owner, record.risk_tier) == (team.mei, "high")
    save_inventory_record(team.project, "churn", {"risk_tier": "critical"}, by=team.rita)
    card = get_card(team.train())
    assert (card.risk_tier, card.is_reviewed) == ("critical", False)
    assert (
        "The model inventory differs"
        in team.browser(team.rita).get(f"/artifact-versions/{team.first.pk}/card/").text
    )


def test_objection_ends_it_for_later_versions_until_a_new_review(team):
    second, third, fourth = (get_card(team.train()).artifact_version for _ in range(3))
    review(third, team.rita, send_back=True)
    fifth = team.train()
    assert [get_card(row).is_reviewed for row in (second, third, fourth, fifth)] == [
        True,
        False,
        False,
        False,
    ]
    page = team.browser(team.val).get(f"/artifact-versions/{fifth.pk}/card/").text
    assert f"requested changes to the card of version {third.version}" in page
    review(fifth, team.rita)
    assert get_card(team.train()).is_review_carried_over
    assert not get_card(third).is_reviewed


def test_objection_to_the_origin_blocks_an_open_request(team):
    request = team.request(team.train())
    review(team.first, team.rita, send_back=True)
    assert "no longer stands" in team.refresh(request).blocking[0]


def test_reviewer_must_be_independent_of_the_new_version(team):
    assert not get_card(team.train(trainer="val")).is_reviewed
    version = team.train(trainer="root")
    assert get_card(version).is_reviewed
    add_identity(team.val, kind="email", value="root@example.com", by=team.admin)
    assert not get_card(version).is_reviewed


def test_author_cannot_review_the_automatic_copy_of_their_text(team):
    update_model_card(team.first, {"limitations": ["None"]}, by=team.rita)
    update_model_card(team.first, {"users": ["All"]}, by=team.lena)
    version = team.train()
    for user in (team.rita, team.lena):
        with pytest.raises(SelfReview):
            review(version, user)
    assert list(team.request(version).assignees) == [str(team.val.pk)]


def test_client_that_expects_no_card_replaces_the_automatic_one(team):
    saved, imported = (get_card(team.train()).artifact_version for _ in range(2))
    assert save_model_card(saved, {"task": "ranking"}, expected=0, by=team.mei).content == {
        "task": "ranking"
    }
    document = io.BytesIO(b'{"model_details": {"overview": "New."}}')
    assert import_model_card(imported, document, by=team.mei).content["overview"] == "New."


def test_correction_of_an_earlier_card_reaches_the_next_version(team):
    review(team.train(), team.rita)
    update_model_card(team.first, {"limitations": ["Corrected"]}, by=team.mei)
    review(team.first, team.val)
    card = get_card(team.train())
    assert (card.revisions.get().content["limitations"], card.is_reviewed) == (["Corrected"], True)


def test_new_tier_ends_the_carried_review_of_an_open_request(team):
    request = team.request(team.train())
    save_inventory_record(team.project, "churn", {"risk_tier": "critical"}, by=team.rita)
    reevaluate_project(team.project.pk)
    assert "revision 2 has not been reviewed" in team.refresh(request).blocking[0]


@pytest.mark.parametrize("covers_all", [True, False])
def test_rejected_validation_ends_it_until_a_new_review(team, covers_all):
    other, version = (get_card(team.train()).artifact_version for _ in range(2))
    request, model = team.request(version), team.project.inventory_models.get()
    fields = {"summary": "Read.", "version": "" if covers_all else version.version, "by": team.val}

    record_validation(model, outcome="rejected", **fields)

    assert not get_card(version).is_reviewed
    assert "no longer stands" in " ".join(team.refresh(request).blocking)
    assert get_card(other).is_reviewed != covers_all
    assert get_card(team.first).is_reviewed
    expires_on = timezone.now().date() + timedelta(days=30)
    record_validation(model, outcome="approved", expires_on=expires_on, **fields)
    assert not get_card(version).is_reviewed
    review(version, team.rita)
    assert get_card(version).is_reviewed
