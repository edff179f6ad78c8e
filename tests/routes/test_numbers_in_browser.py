"""Type into every numeric field key by key, and compare what is stored.

The fields are found by visiting every page. One that no test here covers fails the first test.
"""

import json
import re
from collections.abc import Mapping
from decimal import Decimal
from typing import NamedTuple

import pytest
from django.apps import apps
from playwright.sync_api import expect

from audit.models import Event
from releases.actions.save_policy_version import save_policy_version
from releases.models import Policy
from releases.policy_presets import get_policy_presets
from tests import factories
from tests.portal.pages.conftest import as_
from tests.portal.pages.test_setup_models import anna, fake_mlflow, start
from tests.routes.access_rules import get_routes
from tests.routes.test_route_permissions import build_path, create_client, names
from tests.support.fake_github import get_private_key

__all__ = ["anna", "as_", "fake_mlflow", "names", "start"]
pytestmark = [pytest.mark.browser, pytest.mark.slow]

NUMERIC = "input:is([inputmode=numeric], [inputmode=decimal], [type=number])"
TYPOS = ("0.85-", "1,500")
STAGING, EDITOR = "/projects/payments/environments/staging/", "/policies/standard/edit/"


class Form(NamedTuple):
    """A page, the model that stores its numbers, what its other fields need, and differing columns."""

    url: str
    model: str
    others: Mapping[str, str] = {}
    columns: Mapping[str, str] = {}


TRIGGER = {"kind": "webhook", "address": "https://train.example.com/", "secret_value": "s" * 32}
FORMS = [
    Form("/projects/payments/new-environment/", "catalog.Environment", {"name": "canary"}),
    Form(f"{STAGING}monitoring-rules/new/", "monitoring.MonitoringRule", {"name": "auc", "metric": "auc"}),
    Form("/projects/payments/retraining-trigger/", "models_registry.RetrainingTrigger", TRIGGER,
         {"cooldown_hours": "cooldown_seconds", "timeout_hours": "timeout_seconds"}),
    Form("/people/-/privacy/retention/addresses/", "audit.RetentionPeriod"),
    Form("/audit/destinations/new/syslog/", "audit.Destination", {"name": "log", "host": "log.example.com"}),
    Form("/audit/packs/", "assurance.Pack", {"project": "payments"}, {"samples": "scope__samples__drawn"}),
    Form("/github-app/", "github_app.GitHubApp", {"webhook_secret": "s" * 32}),
    Form("/projects/payments/environments/canary/target/", "deployments.Target",
         {"executor": "kubernetes", "namespace": "canary"}),
    Form("/projects/payments/environments/canary/bindings/", "deployments.WorkloadBinding",
         {"artifact": "credit-risk (model)", "workload_kind": "InferenceService", "workload": "risk",
          "canary_percents": "10%"}),
]  # fmt: skip


@pytest.fixture(params=["en-US", "de-DE"])
def open_page(request, browser, live_server):
    """Return a function that opens a URL as the administrator, with all sections expanded."""
    context = browser.new_context(locale=request.param, base_url=live_server.url)
    context.set_default_timeout(10_000)
    page = context.new_page()

    def open_url(url):
        session = create_client("admin").cookies["sessionid"].value
        context.add_cookies([{"name": "sessionid", "value": session, "url": live_server.url}])
        page.goto(url)
        return expand(page)

    yield open_url
    context.close()


def expand(page):
    page.evaluate("document.querySelectorAll('main details').forEach(row => row.open = true)")
    return page


def find_fields(page):
    """Return the names of the visible numeric fields, and whether each takes decimals."""
    rows = page.locator(f"main {NUMERIC}:visible").evaluate_all(
        "rows => rows.map(row => [row.name, row.inputMode])"
    )
    return {name: mode == "decimal" for name, mode in rows}


def type_into(page, name, text):
    field = page.locator(f'main [name="{name}"]')
    field.clear()
    field.press_sequentially(text)
    return field


def fill(page, values):
    for name, value in values.items():
        field = page.locator(f'main [name="{name}"]')
        if field.evaluate("row => row.tagName") == "SELECT":
            field.select_option(value)
        else:
            field.fill(value)


def type_numbers(page, fields, first=3):
    """Type a different number into each field, with a decimal comma where it can have one."""
    typed = {}
    for index, (name, has_decimals) in enumerate(fields.items()):
        text = f"0,{index + 1}5" if has_decimals else str(index + first)
        last = type_into(page, name, text)
        typed[name] = Decimal(text.replace(",", "."))
    last.press("Enter")
    return typed


def assert_typos_are_rejected(page, fields):
    """Each field keeps its text and gets an error, and nothing is written."""
    for typo in TYPOS:
        events = Event.objects.count()
        [type_into(page, name, typo) for name in fields][-1].press("Enter")
        for name in fields:
            field = expand(page).locator(f'main [name="{name}"]')
            assert (field.input_value(), field.get_attribute("aria-invalid")) == (typo, "true"), (
                name
            )
        assert Event.objects.count() == events


def list_errors(page):
    return page.locator("[role=alert]").all_inner_texts()


def test_every_numeric_field_is_covered(names):
    client, found = create_client("admin"), set()
    for route in get_routes("project", "global", "signed-in"):
        if route.startswith("api/"):
            continue
        page = client.get(build_path(route, names | {"kind": "syslog"}))
        if page.get("Content-Type", "").startswith("text/html"):
            assert 'type="number"' not in page.text, route
            inputs = re.findall(r'<input [^>]*name="([^"]+)"[^>]*inputmode="(?:num|dec)', page.text)
            found |= {re.sub(r"_\d+$|^(times)-.*|.*:.*", r"\1", name) for name in inputs}
        else:
            page.getvalue()  # closes a download's file
    assert found == {
        "position", "minimum", "maximum", "max_silence_hours", "cooldown_hours", "timeout_hours",
        "days", "port", "samples", "app_id", "timeout_seconds", "replicas", "canary_hold_seconds",
        "stage", "bake", "stage_size", "bake_minutes", "times", "",
        "token",  # a filter, which stores nothing
    }  # fmt: skip


def test_settings(transactional_db, names, open_page):
    for form in FORMS:
        page = open_page(form.url)
        others = {**form.others}
        if form.model == "github_app.GitHubApp":
            others["private_key"] = get_private_key()[0]
        fill(page, others)
        fields = find_fields(page)
        assert_typos_are_rejected(page, fields)
        fill(page, others)
        typed = type_numbers(page, fields, first=3 if "bindings" in form.url else 31)
        assert not list_errors(page), form.url
        columns = [form.columns.get(name, name) for name in typed]
        for name in typed.keys() & {"cooldown_hours", "timeout_hours"}:
            typed[name] *= 3600
        stored = apps.get_model(form.model).objects.order_by("pk").values_list(*columns).last()
        assert [Decimal(str(value)) for value in stored] == list(typed.values()), form.url


def test_release_train(transactional_db, names, open_page):
    page = open_page("/release-trains/new/")
    fill(page, {"name": "Typed"})
    page.locator("[name^=include_]").first.check()
    fields = find_fields(page)
    assert_typos_are_rejected(page, fields)
    release = page.locator("select[name^=release_]").first
    release.select_option(index=release.locator("option").count() - 1)
    typed = type_numbers(page, fields)
    if page.url.endswith("/new/"):  # it shows its warnings once
        page.locator("[name=stage_size]").press("Enter")
    stage = apps.get_model("trains.TrainStage").objects.get(train__name="Typed")
    [bake] = [value for name, value in typed.items() if re.fullmatch(r"bake_\d+", name)]
    assert stage.bake_seconds == 60 * bake


def save_draft(document):
    policy = Policy.objects.get(name="standard")
    save_policy_version(policy, document=document, by=factories.admin())


def read_draft():
    return Policy.objects.get(name="standard").versions.latest("number").document


def read_number(rule, name):
    """Return the number that a field of a rule's form stands for."""
    if limit := re.fullmatch(r"limit_(\d+)", name):
        return Decimal(rule["expression"].split(" && ")[int(limit[1])].split()[-1])
    if metric := re.fullmatch(r"compare_metrics_(\d+)_(.+)", name):
        number = Decimal(rule["compare"]["metrics"][int(metric[1])][metric[2]])
        return number if metric[2] == "threshold" else -number
    return Decimal((rule | rule.get("fairness", {}))[name.removeprefix("fairness_")])


def test_policy_rules(transactional_db, names, open_page):
    documents = [preset["document"] for preset in get_policy_presets().values()]
    gates = list({gate["name"]: gate for row in documents for gate in row["gates"]}.values())
    document = {
        "schema": documents[0]["schema"],
        "gates": gates,
        "approvals": get_policy_presets()["small-team"]["document"]["approvals"],
    }
    checked = set()
    for scope, index in [("approvals", 0), *(("gates", index) for index in range(len(gates)))]:
        save_draft(document)
        page = open_page(EDITOR)
        page.locator(f'button[name=edit][value="{scope}:{index}"]').click()
        if not (fields := find_fields(expand(page))):
            continue
        if "compare" in document[scope][index]:
            count = len(document[scope][index]["compare"]["metrics"])
            fill(page, {f"rule-compare_metrics_{count}_metric": "f1"})
        assert_typos_are_rejected(page, fields)
        typed = {
            name.removeprefix("rule-"): row for name, row in type_numbers(page, fields).items()
        }
        assert {name: read_number(read_draft()[scope][index], name) for name in typed} == typed
        checked |= typed.keys()
    assert {"required", "limit_0", "fairness_min_ratio", "max_age_hours"} <= checked


def test_time_limits_and_gate_presets(transactional_db, names, open_page):
    page = open_page(EDITOR)
    fields, before = find_fields(page), read_draft()
    limits = {name: row for name, row in fields.items() if name.startswith("times-")}
    for name in fields:
        key = name.rpartition(":")[0]
        field = type_into(open_page(EDITOR), name, TYPOS[0])
        page.locator(f'button[value="{key}"]').click() if key else field.press("Enter")
        assert "is not a number" in " ".join(list_errors(page)), name
    assert read_draft() == before

    fill(open_page(EDITOR), {"times-verified_in": "testing"})
    typed = type_numbers(page, limits)
    draft = read_draft()
    stored = draft | draft["requires"] | draft["emergency"]
    assert {name: stored[name.removeprefix("times-")] for name in typed} == typed

    for name in fields.keys() - limits.keys():
        type_into(open_page(EDITOR), name, "7,25").press("Enter")
        expect(page.get_by_text("Rule added")).to_be_visible()
        page.get_by_role("button", name="Save draft").click()
        assert "= 7.25" in json.dumps(read_draft()["gates"][-1]), name


def test_setup_wizard(transactional_db, start, open_page):
    wizard = start()
    page = open_page("/projects/loans/set-up/")
    fill(page, {"purpose": "Ranks loans.", "owner": "admin@example.com"})
    fields = find_fields(page)
    assert_typos_are_rejected(page, fields)
    typed = {
        "threshold": "85%",
        "min_relative_change": "2 %",
        "min_absolute_change": "0,02",
        "pause_seconds": "90",
    }
    assert fields.keys() == typed.keys()
    [type_into(page, name, text) for name, text in typed.items()][-1].press("Enter")
    limits = [wizard.metric[name] for name in list(typed)[:3]]
    assert limits == ["0.85", "-0.02", "-0.02"]
    assert apps.get_model("releases.ModelSubscription").objects.get().pause_seconds == 90


def test_half_typed_date_is_not_sent_as_empty(transactional_db, names, open_page):
    page = open_page("/projects/payments/secrets/")
    fill(page, {"name": "gitlab", "value": "opaque"})
    page.locator("[name=expires_at]").press_sequentially("0101")
    page.get_by_role("button", name="Add secret").click()
    assert page.locator("[name=expires_at]:focus").count() == 1
    assert not apps.get_model("secrets.StoredSecret").objects.filter(name="gitlab").exists()
