"""Managing rules through the API, the pages and configuration files."""

from dataclasses import replace

import pytest
import yaml
from django.db import connection
from django.test.utils import CaptureQueriesContext

from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import run_checks
from assurance.controls.scope import ControlScope
from catalog.actions.update_environment import update_environment
from integrations.monitoring.actions.rules import remove_rule, update_rule
from integrations.monitoring.models import MonitoringRule
from integrations.monitoring.spec import RuleSpec
from models_registry.models import Finding
from portal.configuration.apply import apply_configuration
from portal.configuration.export import export_configuration
from tests import factories
from tests.catalog.protection.helpers import approved
from tests.integrations.monitoring.scenario import FLOOR, RULES, get_status, run_workers
from tests.support.api_clients import create_api_client

API = f"/api/v1/{RULES}"


def protect(site):
    update_environment(site.scenario.staging, protected=True, by=factories.admin())


def test_api(site):
    api = create_api_client(site.scenario.oskar)
    created = api.post(API, FLOOR)
    assert (created.status_code, created.json()["status"]) == (201, "pending")
    assert api.post(API, FLOOR).status_code == 409
    site.report({"auc": 0.51})
    [rule] = api.get(API).json()["results"]
    assert (rule["status"], rule["finding"]) == ("breached", Finding.objects.get().pk)
    url = f"{API}{rule['id']}/"
    assert api.put(url, FLOOR | {"minimum": 0.5}).status_code == 200
    run_workers()
    assert (api.get(url).json()["status"], Finding.objects.get().state) == ("passing", "settled")
    assert [api.delete(url).status_code, api.get(url).status_code] == [204, 404]
    assert api.post(API, FLOOR).status_code == 201


def test_invalid_settings_name_the_field(site):
    api = create_api_client(site.scenario.oskar)
    site.scenario.version("web")
    for field, changes in [
        ("name", {"name": "Not a slug"}),
        ("artifact", {"artifact": "nothing"}),
        ("evidence", {"evidence": "junit"}),
        ("minimum", {"minimum": "nan"}),
        ("minimum", {"minimum": None}),
        ("maximum", {"maximum": 0.5}),
        ("metric", {"metric": ""}),
        ("metric", {"metric": "", "minimum": None}),
        ("max_silence_hours", {"max_silence_hours": 0}),
        ("reaction", {"artifact": "web", "reaction": "retraining"}),
        ("open_change_request", {"open_change_request": True}),
    ]:
        response = api.post(API, FLOOR | changes)
        assert (response.status_code, list(response.json()["errors"])) == (400, [field])


@pytest.mark.parametrize(
    ("field", "value", "is_weaker"),
    [
        ("minimum", 0.7, True),
        ("minimum", None, True),
        ("minimum", 0.8, False),
        ("maximum", 2, True),
        ("max_silence_hours", 25, True),
        ("max_silence_hours", None, True),
        ("max_silence_hours", 1, False),
        ("metric", "f1", True),
        ("report", "other", True),
        ("severity", "low", True),
        ("severity", "critical", False),
        ("reaction", "finding", True),
    ],
)
def test_weakening(field, value, is_weaker):
    before = RuleSpec(**FLOOR, maximum=1, max_silence_hours=24, reaction="rollback")
    assert replace(before, **{field: value}).is_weaker_than(before) == is_weaker


def test_protected_environment_needs_a_second_person(site):
    protect(site)
    rule, oskar, admin = site.add_rule(), site.scenario.oskar, factories.admin()
    site.report({"auc": 0.51})
    update_rule(rule, RuleSpec(**FLOOR | {"minimum": 0.8}), by=oskar)
    looser = RuleSpec(**FLOOR | {"minimum": 0.6})
    assert approved(lambda: update_rule(rule, looser, by=oskar), by=admin).state == "applied"
    run_workers()
    assert (get_status(rule), rule.minimum, Finding.objects.get().state) == (
        "breached",
        0.6,
        "open",
    )
    approved(lambda: remove_rule(rule, by=oskar), by=admin)
    assert Finding.objects.get().comment == "The rule was removed."


def test_pages(site, client):
    client.force_login(site.scenario.oskar)
    form = FLOOR | {"evidence": "metrics", "severity": "high", "reaction": "finding"}
    assert client.post(f"/{RULES}new/", form | {"maximum": 0.1}).status_code == 422
    assert client.post(f"/{RULES}new/", form).status_code == 302
    site.report({"auc": 0.51})
    assert "below the minimum of 0.75" in client.get(f"/{RULES}").text
    url = f"/{RULES}{MonitoringRule.objects.get().pk}/"
    assert client.post(url, form | {"minimum": 0.8}).status_code == 302
    assert 'value="0.8"' in client.get(url).text
    client.force_login(factories.person("tom"))
    assert [client.post(path, form).status_code for path in (url, f"{url}remove/")] == [403, 403]
    client.force_login(site.scenario.oskar)
    assert "No monitoring rules" in client.post(f"{url}remove/", follow=True).text


def test_query_counts_are_constant(site, client):
    client.force_login(site.scenario.oskar)
    api = create_api_client(site.scenario.oskar)

    def count_queries():
        with CaptureQueriesContext(connection) as queries:
            assert client.get(f"/{RULES}").status_code == api.get(API).status_code == 200
        return len(queries)

    site.add_rule()
    site.report({"auc": 0.51})
    count_queries()  # fills caches
    with_one = count_queries()
    site.add_rule(name="second")
    assert count_queries() == with_one


def test_configuration_file(site):
    site.add_rule(minimum=0.0)
    protect(site)
    document = yaml.safe_load(export_configuration(factories.admin(), "payments"))
    rules = document["projects"][0]["environments"][0]["monitoring_rules"]

    def apply(**options):
        files = [{"name": "a.yaml", "content": yaml.safe_dump(document)}]
        run = apply_configuration(files, **options, by=factories.admin())
        return [(change.action, change.status) for change in run.changes]

    assert (rules[0]["minimum"], apply()) == (0, [])
    rules[0]["minimum"] = -1
    rules.append({"name": "daily", "artifact": "credit", "max_silence_hours": 24})
    assert apply() == [("update", "needs_approval"), ("create", "immediate")]
    del rules[0]
    assert (apply(), apply(prune=True)) == ([], [("remove", "needs_approval")])


def test_compliance_checks(site):
    def count_exceptions(projects=("payments",)):
        checks = [
            get_all_checks()[name] for name in ("models-monitored", "monitoring-findings-handled")
        ]
        results = run_checks(checks, ControlScope(projects=projects), whole=True)
        return [(results[check.name].cases, results[check.name].exceptions) for check in checks]

    production = site.scenario.production
    site.scenario.set_executor("manual", production)
    site.deploy(site.version, environment=production)
    assert count_exceptions() == [(1, 1), (0, 0)]
    site.add_rule(production, max_silence_hours=24)
    site.report({"auc": 0.51})
    assert count_exceptions() == [(1, 0), (1, 1)]
    assert count_exceptions(("other",)) == [(0, 0), (0, 0)]
    site.report({"auc": 0.8})
    assert count_exceptions() == [(1, 0), (1, 0)]
