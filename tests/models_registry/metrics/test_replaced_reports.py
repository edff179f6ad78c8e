"""CI reports other metrics for a model that it has already reported on."""

import json

import pytest

from tests.models_registry.metrics.scenario import comparison_gate, expression_gate, get_risks
from tests.releases.team import Team

pytestmark = [pytest.mark.integration, pytest.mark.django_db]


def report(team, version, **metrics):
    team.upload(version, json.dumps(metrics).encode(), kind="metrics")
    return version


def read_changes(team, request):
    return team.browser(team.ben).get(f"/change-requests/{request.label}/?tab=changes").text


def train(team, **metrics):
    return report(team, team.build("cai", artifact="churn", kind="model"), **metrics)


@pytest.mark.parametrize("build", [comparison_gate, expression_gate])
def test_approver_accepts_a_failing_value_that_a_rerun_replaced(build):
    team = Team(gates=[build()])
    version = train(team, accuracy=0.7)
    request = team.request(version)
    assert request.state == "blocked"

    report(team, version, accuracy=0.95)
    assert team.refresh(request).state == "awaiting_approval"
    assert "accuracy is 0.95, replacing 0.7" in team.read(request, team.ben)
    assert [row["code"] for row in request.reasons if row.get("findings")] == ["replaced_metric"]
    team.ship(request)


def test_nested_value_is_followed():
    team = Team(gates=[expression_gate("evidence.test.accuracy >= 0.8")])
    version = report(team, train(team, test={"accuracy": 0.7}), test={"accuracy": 0.9})
    assert (
        "test.accuracy is 0.9, replacing 0.7" in get_risks(team.request(version))["replaced_metric"]
    )


@pytest.mark.parametrize("build", [comparison_gate, expression_gate])
@pytest.mark.parametrize(
    "earlier",
    [{"accuracy": 0.85, "loss": 9}, {"accuracy": 0.7, "loss": 1, "dataset": "last-year"}],
    ids=["passing", "other dataset"],
)
def test_other_replaced_values_are_no_risk(build, earlier):
    team = Team(gates=[build()])
    request = team.request(report(team, train(team, **earlier), accuracy=0.9, loss=1))
    assert request.state == "awaiting_approval"
    assert "replaced_metric" not in get_risks(request)


def test_lowered_score_of_the_deployed_model_is_a_risk():
    team = Team(gates=[comparison_gate(min_absolute_change="0")])
    deployed = train(team, accuracy=0.9)
    team.ship(team.request(deployed))
    report(team, deployed, accuracy=0.81)
    request = team.request(train(team, accuracy=0.82))
    assert "accuracy is 0.81, replacing 0.9" in get_risks(request)["replaced_metric"]


def test_closed_request_keeps_its_reported_score():
    team = Team(gates=[comparison_gate()])
    team.ship(team.request(train(team, accuracy=0.9)))
    version = train(team, accuracy=0.9123)
    request = team.ship(team.request(version))
    report(team, version, accuracy=0.8123)
    changes = read_changes(team, request)
    assert "Reported metrics" in changes
    for page in (team.read(request, team.ben), changes):
        assert "0.9123" in page
        assert "0.8123" not in page


@pytest.mark.parametrize(("number", "changed"), [(7, 0), (77, 1)])
def test_same_files_at_another_address_are_a_change(number, changed):
    team = Team(gates=[comparison_gate()])
    model = {"artifact": "churn", "kind": "model"}
    first = team.build("cai", **model, uri="azureml://models/churn/7")
    team.ship(team.request(report(team, first, accuracy=0.9)))
    uri = f"azureml://models/churn/{number}"
    request = team.request(team.build("cai", **model, uri=uri, digest=first.digest))
    page = read_changes(team, request)
    assert f"{changed} of 1 item changed" in page
    assert (f"another address: azureml://models/churn/7 → {uri}" in page) == bool(changed)
    assert f"has the same digest as {first}" in page


def test_closed_request_keeps_its_score_from_the_registry(make_team):
    team = make_team(comparison_gate())
    version = team.train(0.9123)
    request = team.ship(team.submit(version))
    team.evaluate(version, 0.8123)
    later = team.submit(team.train(0.95))
    assert "0.8123" in team.read(later, team.ben)
    page = team.read(request, team.ben)
    assert "0.9123" in page
    assert "0.8123" not in page
