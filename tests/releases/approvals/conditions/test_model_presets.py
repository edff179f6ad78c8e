"""The presets for models, unedited."""

from copy import deepcopy

import pytest
from django.urls import reverse

from catalog.protection.errors import ApprovalRequired
from releases.actions.activate_policy import activate_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.reject import reject
from releases.actions.save_policy_version import save_policy_version
from releases.policy_presets import get_policy_presets
from releases.policy_presets.updates import get_preset_update, list_former_documents
from tests.releases.approvals.conditions.scenario import MixedTeam, get_rules
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.django_db


@cached_fixture
def team():
    team = MixedTeam("model-and-service", size=2)
    team.image, team.champion = team.change(), team.train(0.91, commit="c" * 40)
    team.first = team.deploy(team.image, team.champion)
    return team


def test_each_change_asks_only_its_reviewers(team):
    assert get_rules(team.first) == ["model-review", "engineering"]
    assert team.request(team.image, team.train(0.905)).waiting_for == [team.rita.pk]
    assert team.request(team.change(), team.champion).waiting_for == [team.ann.pk]
    assert get_rules(team.request(team.image)) == ["engineering"]
    assert get_rules(
        team.request(team.image, team.champion, values={"replicas": 2}, by=team.ben)
    ) == ["engineering"]


@pytest.mark.parametrize("accuracy", [0.6, 0.89])
def test_worse_model_is_blocked_with_both_figures(team, accuracy):
    [blocker] = team.request(team.train(accuracy)).blocking
    assert f"accuracy is {accuracy}, {team.champion} has 0.91" in blocker


def test_open_request_asks_the_model_reviewer_once_it_would_replace_a_model(team):
    request = team.request(team.change(), team.champion)
    team.deploy(team.train(0.915))
    assert "model-review" in get_rules(team.refresh(request))


def test_unknown_trainer_costs_one_more_person(team):
    request = team.request(team.train(0.92, trainer="root"))
    assert team.approve(request, team.rita) == "awaiting_approval"
    assert team.approve(request, team.ann) == "queued"


def test_one_person_raises_the_floor_and_it_blocks_only_new_models(team):
    team.deploy(team.image, champion := team.train(0.93))
    version = team.first.policy_version
    document = deepcopy(version.document)
    document["gates"][0]["compare"]["metrics"][0]["threshold"] = "0.95"
    draft = save_policy_version(version.policy, document=document, by=team.admin)
    activate_policy(team.production, publish_policy(draft, by=team.admin), by=team.rita)
    assert team.request(team.train(0.94)).state == "blocked"
    request = team.request(team.change(), champion)
    assert "accuracy is 0.93" in team.read(request, team.ann)
    assert "accuracy is 0.93" not in team.browser(team.ann).get(reverse("portal:inbox")).text
    team.ship(request)
    team.ship(team.roll_back(team.first, by=team.ann))
    with pytest.raises(ApprovalRequired):
        activate_policy(team.production, version, by=team.rita)


@pytest.mark.parametrize(("commit", "is_flagged"), [("c" * 40, False), ("d" * 40, True)])
def test_rejection_is_not_held_against_the_champions_training_code(team, commit, is_flagged):
    rejected = team.request(team.train(0.92, commit=commit))
    reject(
        rejected.number,
        statement_digest=rejected.statement.digest,
        comment="Old data.",
        by=team.rita,
    )
    assert (
        "refused_commit" in str(team.request(team.train(0.92, commit=commit)).risks)
    ) == is_flagged


def test_eu_ai_act_asks_one_engineer_for_an_image():
    team = MixedTeam("eu-ai-act")
    assert get_rules(team.deploy(team.change())) == ["operations"]
    assert "accuracy is 0.6" in str(team.request(team.train(0.6)).blocking)


@pytest.mark.parametrize("former", list_former_documents("eu-ai-act"))
def test_unedited_eu_ai_act_policy_is_offered_the_update(former):
    assert get_preset_update(former) == get_policy_presets()["eu-ai-act"]["document"]
