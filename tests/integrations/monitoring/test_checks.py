"""Which reports a rule reads, and when its finding opens and closes."""

from datetime import timedelta
from pathlib import Path

import pytest
from django.utils import timezone

from catalog.errors import InvalidInput
from deployments.actions.accept_finding import accept_finding
from integrations.alerts.models import Signal, SignalSource
from models_registry.models import Finding
from releases.models import ChangeRequest
from tests import factories
from tests.deployments.scenario import run
from tests.integrations.monitoring.scenario import finish, get_status, pass_time, run_workers

REPORTS = Path(__file__).parents[2] / "report_formats/kinds/reports"
EVIDENTLY = (REPORTS / "evidently_report_without_tests.json").read_bytes()


def open_findings():
    return [finding.sentence for finding in Finding.objects.open()]


def test_breach_opens_one_finding_until_a_report_passes(site):
    rule = site.add_rule()
    assert get_status(rule) == "waiting"
    site.report({"auc": 0.5100000000000001})
    site.report({"auc": 0.52})
    assert get_status(rule) == "breached"
    assert open_findings() == ["credit: auc is 0.51, below the minimum of 0.75."]
    site.report({"auc": 0.75})
    assert (get_status(rule), open_findings()) == ("passing", [])
    assert Signal.objects.get().state == "closed"
    assert not SignalSource.objects.visible_to(factories.admin()).exists()


@pytest.mark.parametrize(
    "document",
    [{"f1": 0.9}, {"auc": "NaN"}, {"auc": True}, {}],
    ids=["other", "text", "bool", "empty"],
)
def test_missing_metric_is_a_finding_without_a_reaction(site, document):
    rule = site.add_rule(reaction="rollback")
    site.report(document)
    assert get_status(rule) == "no_value"
    assert "has no number for auc" in Finding.objects.open().get().sentence
    assert Signal.objects.get().source.reaction == "finding"


def test_missing_data_does_not_end_a_breach(site):
    site.add_rule(max_silence_hours=24)
    site.report({"auc": 0.51})
    site.report({"f1": 0.9})
    Signal.objects.update(heard_at=timezone.now() - timedelta(days=2))
    pass_time(hours=48)
    assert "auc is 0.51" in Finding.objects.open().get().sentence


def test_evidently_values(site):
    rules = {
        metric: site.add_rule(
            name=f"r{index}", evidence="evidently", metric=metric, minimum=None, maximum=0.3
        )
        for index, metric in enumerate(
            [
                "drift.share",
                "MissingValueCount(column=age).share",
                "MeanValue(column=empty)",
                "tests.fail",
            ]
        )
    }
    site.report(EVIDENTLY, "evidently")
    statuses = [get_status(rule) for rule in rules.values()]
    assert statuses == ["breached", "passing", "no_value", "no_value"]
    assert "is NaN" in rules["MeanValue(column=empty)"].message


def test_only_reports_since_the_deployment_with_the_name_count(site):
    rule, candidate = site.add_rule(report="staging"), site.scenario.model("credit")
    site.report({"auc": 0.1}, name="production")
    site.report({"auc": 0.2}, name="staging", version=candidate)
    assert get_status(rule) == "waiting"
    site.deploy(candidate)
    assert (get_status(rule), open_findings()) == ("waiting", [])
    assert get_status(site.add_rule(site.scenario.production)) == "not_deployed"


def test_silence_opens_a_finding_until_a_report_arrives(site):
    rule = site.add_rule(max_silence_hours=24)
    pass_time(hours=23)
    assert open_findings() == []
    pass_time(hours=2)
    assert (get_status(rule), len(open_findings())) == ("silent", 1)
    site.report({"auc": 0.9})
    assert open_findings() == []
    pass_time(hours=25)
    assert "was due by" in Finding.objects.open().get().sentence
    site.report({"auc": 0.5})
    assert "auc is 0.5" in Finding.objects.open().get().sentence


def test_expired_acceptance_reopens_the_finding(site):
    site.add_rule()
    site.report({"auc": 0.51})
    until = timezone.now() + timedelta(days=1)
    accept_finding(Finding.objects.get(), reason="Seasonal.", until=until, by=factories.admin())
    pass_time(hours=1)
    assert open_findings() == []
    Finding.objects.update(accepted_until=timezone.now())
    pass_time(hours=1)
    assert len(open_findings()) == 1


def test_no_finding_opens_while_the_replacement_is_deployed(site):
    site.add_rule()
    request = site.scenario.request(site.scenario.model("credit"))
    run(request)
    site.report({"auc": 0.51})
    finish(request)
    run_workers()
    assert not Finding.objects.exists()


def test_breach_can_roll_back(site):
    good = site.version
    site.deploy(site.scenario.model("credit"))
    site.add_rule(reaction="rollback")
    site.report({"auc": 0.51})
    rollback = ChangeRequest.objects.get(kind="rollback")
    assert rollback.release.artifact_versions.get() == good
    finish(rollback)
    run_workers()
    assert open_findings() == []


def test_finding_does_not_make_a_redeployment_a_rollback(site):
    site.add_rule()
    site.report({"auc": 0.51})
    with pytest.raises(InvalidInput, match="already deployed"):
        site.scenario.submit(release=ChangeRequest.objects.get().release, kind="rollback")
