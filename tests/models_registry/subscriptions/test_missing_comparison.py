"""Scores that cannot be compared cost no extra step under the preset."""

import pytest
from django.core import mail

from models_registry.inventory.actions.save_record import save_inventory_record
from releases.actions.add_quarantine import add_quarantine
from releases.policy_presets import get_policy_presets
from releases.policy_presets.updates import get_preset_update, list_former_documents
from releases.reasons import Effect
from releases.reasons.stored import get_reasons
from tests.integrations.notifications.helpers import advance_time, queue_all, queue_and_send
from tests.models_registry.subscriptions.scenario import COLUMNS, TRAINING, get_risks

CODES = {"missing_comparison"}
MARCH = ("march", "33333333")
STORED = list_former_documents("model-and-service")[0]


@pytest.mark.reasons("missing_comparison")
def test_new_holdout_takes_one_approval(team):
    team.train(0.82, MARCH)
    team.pause()
    request = team.waiting
    risks = get_risks(request)
    assert risks["missing_comparison"]["severity"] == "serious"
    assert not risks.keys() & {"different_data", "gate_warning"}
    assert "champion 0.85 on holdout (11111111)" in team.read_inbox(team.rita)
    assert "at least 0.8" in team.read(request, team.rita)
    assert (team.approve_all(), team.models) == (["rita"], ("2", "2"))
    report = team.browser(team.admin).get("/api/v1/audit/change-report/?tier=production").json()
    assert [(row["tests"], row["exceptions"]) for row in report["results"]] == [("passed", [])] * 2
    page = team.browser(team.rita).get(f"/change-requests/{request.label}/?tab=changes").text
    assert "Previous" in page
    assert "hampion" not in page


@pytest.mark.parametrize(
    ("accuracy", "dataset", "cause"),
    [(0.7, MARCH, "at least 0.8"), (0.99, TRAINING, "only on training data")],
)
def test_floor_still_applies_and_never_on_training_data(team, accuracy, dataset, cause):
    team.stage(team.train(accuracy, dataset).artifact_version, by=team.mei)
    assert (team.waiting.state, cause in team.waiting.blocking[0]) == ("blocked", True)


def test_shared_training_data_does_not_meet_the_floor(team):
    team.evaluate(team.mlflow.version("credit", 1), 0.9, TRAINING)
    team.train(0.99, TRAINING)
    team.pause()
    assert team.open_requests == [("staging", "credit 2", "blocked")]
    assert "only on training data" in team.waiting.blocking[0]


def test_shared_dataset_is_still_compared(team):
    version = team.train(0.82)
    team.evaluate(version, 0.99, MARCH)
    team.stage(version.artifact_version, by=team.mei)
    assert "worse by at most 0.01" in team.waiting.blocking[0]


@pytest.mark.parametrize(
    ("columns", "call"),
    [(COLUMNS, 'mlflow.models.evaluate("models:/m-'), ((*COLUMNS, "debt"), "mlflow.log_metric(")],
)
def test_stored_policy_blocks_until_its_advice_is_followed(make_team, columns, call):
    team = make_team(gates=STORED["gates"])
    team.stage(team.train(0.9, MARCH, columns=columns).artifact_version, team.build("ben"))
    champion = team.mlflow.version("credit", 1)
    assert call in team.waiting.blocking[0]
    assert champion.mlflow_model_id in team.waiting.blocking[0]
    team.evaluate(champion, 0.84, MARCH)
    team.work()
    assert team.waiting.state == "awaiting_approval"


def test_preset_update_keeps_the_projects_metric():
    def with_rmse(document):
        metrics = [{"metric": "rmse", "greater_is_better": False, "threshold": "30000"}]
        quality, tests = document["gates"]
        quality = quality | {"compare": quality["compare"] | {"metrics": metrics}}
        return document | {"gates": [quality, tests]}

    current = with_rmse(get_policy_presets()["model-and-service"]["document"])
    assert get_preset_update(with_rmse(STORED)) == current
    assert get_preset_update(current) is None


@pytest.mark.parametrize(("accuracy", "state"), [(0.9, "awaiting_approval"), (0.82, "blocked")])
def test_accuracy_under_mlflows_name_is_compared(team, accuracy, state):
    team.stage(team.train(accuracy, key="accuracy_score").artifact_version, by=team.mei)
    assert team.waiting.state == state
    assert f"accuracy_score <strong>{accuracy}</strong>" in team.read_inbox(team.mei)
    assert "champion 0.85" in team.read_inbox(team.mei)


def test_model_page_lists_scores_on_one_dataset(team):
    winner = team.train(0.9)
    team.evaluate(winner, 0.81, ("april", "00000000"))
    team.train(0.87, MARCH)
    team.work()
    page = team.browser(team.mei).get(f"/models/{team.model.pk}/", follow=True).text
    assert (page.count(">on holdout (11111111)<"), page.count(">on march (33333333)<")) == (2, 1)
    assert "0.81" not in page.partition("versions-title")[2].partition("</table>")[0]


def test_keras_training_accuracy_does_not_meet_the_floor(team):
    version = team.train(0.99, None)
    team.writer.measure(team.writer.run(), version.mlflow_model_id, ("val_accuracy", 0.6, 0))
    team.stage(version.artifact_version, by=team.mei)
    assert "only on training data" in team.waiting.blocking[0]


def test_owner_hears_when_production_blocks_an_automatic_request(make_team):
    team = make_team(gates=STORED["gates"])
    save_inventory_record(team.project, "credit", {"owner": team.ben}, by=team.admin)
    queue_all()
    team.train(0.9, MARCH)
    team.pause()
    assert "cannot be compared" in team.read_inbox(team.ben)
    queue_and_send()
    advance_time(minutes=2)
    queue_and_send()
    assert any(row.to == [team.ben.email] and "is blocked" in row.subject for row in mail.outbox)


def test_blocker_of_an_automatic_request_names_no_requester(make_team):
    team = make_team()
    team.train(0.9)
    team.pause()
    request = team.waiting
    add_quarantine(request.release, reason="It leaks.", by=team.admin)
    [blocker] = get_reasons(team.refresh(request), Effect.BLOCK)
    assert blocker.who == "an author of the change"
