"""What a model's reviewer sees first."""

import pytest

from releases.actions.save_card import save_model_card
from tests.models_registry.inventory.helpers import save
from tests.models_registry.metrics.scenario import comparison_gate, expression_gate, get_risks

pytestmark = pytest.mark.integration


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"accuracy": 0.6, "training_f1": 1}, "accuracy (0.6 against 0.9)."),
        ({"accuracy": 0.95, "training_f1": 0.5, "recall": 0.89}, ""),
        ({"recall": 0.5}, "recall (0.5 against 0.9)."),
        (
            {"accuracy": 0.91, "f1": 0.6, "recall": 0.5},
            "f1 (0.6 against 0.9) and recall (0.5 against 0.9).",
        ),
    ],
)
def test_risk_has_figures_and_follows_the_held_out_scores(make_team, changes, expected):
    team = make_team(comparison_gate())
    champion, version = team.train(), team.train()
    for key in ("accuracy", "f1", "recall", "training_f1"):
        team.evaluate(champion, 0.9, dataset=None, key=key)
        team.evaluate(version, changes.get(key, 0.9), dataset=None, key=key)
    team.ship(team.submit(champion))
    risk = get_risks(team.submit(version)).get("worse_model", "")
    assert risk.removeprefix("credit 2 is worse than credit 1 in ") == expected


def test_pages_lead_with_the_purpose_the_tier_and_the_gated_metric(make_team):
    team = make_team(expression_gate("evidence.val_profit > 1.0"))
    version = team.train(0.9)
    for key in ("val/profit", "mean_fit_time", "training_f1"):
        team.evaluate(version, 12.5, key=key)
    save(team.project, "credit", team.admin.username, purpose="Ranks applicants.", risk_tier="high")
    request, browser = team.submit(version), team.browser(team.ben)
    response = browser.get(f"/change-requests/{request.label}/")
    assert [row.name for row in response.context["models"][0].panel.headline] == [
        "val/profit",
        "accuracy",
    ]
    assert "Ranks applicants." in response.text
    assert "Model risk tier: high" in response.text
    page = browser.get(f"/models/{version.model_id}/", follow=True).text
    assert all(text in page for text in ("val/profit", "12.5", "Awaiting approval"))
    rows = browser.get(f"/model-versions/{version.pk}/").context["metrics"]["rows"]
    assert rows[0]["key"] == "val/profit"
    content = {"intended_use": ["Consumer loans"], "limitations": ["Untested for students"]}
    save_model_card(version.artifact_version, content, by=team.admin)
    page = team.read(request, team.ben)
    assert all(text in page for text in ("Consumer loans", "Untested for students", "/card/"))


def test_unchanged_model_uses_stored_metrics_during_an_outage(make_team, fake_mlflow):
    team = make_team(comparison_gate() | {"applies_to": {"kinds": ["model"]}})
    version = team.train(0.9)
    team.ship(team.submit(version))
    fake_mlflow.faults.append(lambda *_: (503, b"{}"))
    request = team.poll(team.request(version.artifact_version, team.build("ann")))
    assert request.state == "awaiting_approval"
    assert "Limitations" not in team.read(request, team.ben)
