"""Gates and approval rules are added, changed and removed without JSON."""

import json
from dataclasses import dataclass

import pytest
from django.test import Client

from releases.forms.policy_draft import APPROVAL_SCOPES, get_rule_list
from releases.policy_presets import get_policy_presets
from tests import factories
from tests.portal.admin_pages.test_policy_draft import EDIT
from tests.portal.admin_pages.test_policy_pages import text_of
from tests.releases.scenario import SECURITY, policy_document
from tests.support.form_values import get_form_values

PRESETS = {name: preset["document"] for name, preset in get_policy_presets().items()}
MODELS = PRESETS["model-and-service"]


@dataclass
class Editor:
    client: Client

    def post(self, document, **fields):
        return self.client.post(EDIT, {"document": json.dumps(document), **fields})

    def submit(self, document, key, then="continue", **changes):
        form = self.post(document, edit=key).context["form"]
        return self.post(document, edit=key, then=then, **get_form_values(form, **changes))

    def edit(self, document, key, **changes):
        return read_document(self.submit(document, key, **changes))

    def remove(self, document, key):
        return read_document(self.post(document, remove=key))


def read_document(page):
    assert page.status_code == 200, page.context["form"].errors
    return json.loads(page.context["form"]["document"].value())


@pytest.fixture
def editor(policy, browse):
    return Editor(browse("admin"))


@pytest.mark.parametrize("name", PRESETS)
def test_unchanged_forms_keep_preset(editor, name):
    document = PRESETS[name]
    assert editor.edit(document, "standard") == document
    for scope in ("gates", *APPROVAL_SCOPES):
        for index in range(len(get_rule_list(document, scope))):
            assert editor.edit(document, f"{scope}:{index}") == document


@pytest.mark.parametrize("name", PRESETS)
def test_preset_gates_can_be_removed_and_added_back(editor, name):
    preset = PRESETS[name]
    document = editor.edit(preset, "standard", checked_by=[])
    for gate in preset["gates"]:
        document = editor.edit(editor.remove(document, "gates:0"), f"gates:{gate['name']}")
    assert editor.edit(document, "standard", **preset.get("standard", {})) == preset


def test_standard_changes_are_defined_and_removed_with_fields(editor):
    original = PRESETS["small-team"]
    fields = {"risk_tiers": ["low"], "max_artifacts": 1, "largest_jump": "patch"}
    document = editor.edit(
        original, "standard", touches_kinds=["image"], touches_artifacts="api", **fields
    )
    assert document["standard"] == {"touches": {"kinds": ["image"], "artifacts": ["api"]}, **fields}
    assert editor.edit(document, "standard") == document

    cleared = {"touches_kinds": [], "touches_artifacts": "", "risk_tiers": []}
    assert (
        editor.edit(document, "standard", max_artifacts="", largest_jump="", **cleared) == original
    )


@pytest.mark.parametrize("name", PRESETS)
def test_preset_rules_can_be_removed_and_added_back(editor, name):
    document = preset = PRESETS[name]
    for scope in APPROVAL_SCOPES:
        for rule in get_rule_list(preset, scope):
            fields = {key: rule[key] for key in ("title", "roles", "required")}
            fields |= {f"when_{key}": value for key, value in rule.get("when", {}).items()}
            document = editor.edit(editor.remove(document, f"{scope}:0"), f"{scope}:new", **fields)
            get_rule_list(document, scope)[-1]["name"] = rule["name"]  # derived from the title
    assert document == preset


@pytest.mark.parametrize(
    ("name", "changes", "expected"),
    [
        ("tests", {"require_ci": True}, {"require_ci": True}),
        ("code-review", {"on_fail": "block"}, {"on_fail": "block"}),
        ("card", {"requirements": ["card.complete"]}, {"expression": "card.complete"}),
        (
            "validation",
            {"requirements": ["validation.for_version"]},
            {"expression": "validation.for_version"},
        ),
        (
            "no-critical-flaw",
            {"limit_1": 3},
            {"expression": "evidence.critical == 0 && evidence.unknown <= 3"},
        ),
        (
            "evaluations",
            {"expression": "evidence.failed\r\n< 2"},
            {"expression": "evidence.failed\n< 2"},
        ),
        (
            "reproducible",
            {"reproducibility_checks": ["commit"]},
            {"reproducibility": {"checks": ["commit"]}},
        ),
        (
            "fairness",
            {"fairness_attributes": 'region, "age band"'},
            {
                "fairness": {
                    "preset": "four-fifths",
                    "min_n": 500,
                    "attributes": ["region", "age band"],
                }
            },
        ),
    ],
)
def test_edit_changes_only_its_field(editor, name, changes, expected):
    before = editor.edit(policy_document(gates=[]), f"gates:{name}")
    assert editor.edit(before, "gates:0", **changes) == before | {
        "gates": [before["gates"][0] | expected]
    }


@pytest.mark.parametrize(
    "fields",
    [
        {"code_review": {"bots": [{"login": "bot", "paths": ["VERSION"]}]}},
        {
            "evidence": "metrics",
            "expression": "evidence.a > 1 ||\nevidence.b > 1 ",
            "dataset": "x",
            "on_inconclusive": "read",
        },
        {"licenses": {"deny": ["GPL-*"]}, "applies_to": {"artifacts": ["Credit, EU"]}},
        {
            "compare": {
                "metrics": [
                    {
                        "metric": "rmse",
                        "greater_is_better": False,
                        "threshold": 0,
                        "min_relative_change": "0.020",
                    }
                ]
            }
        },
    ],
)
def test_edit_keeps_hidden_fields_and_spelling(editor, fields):
    gate = {"name": "check", **fields}
    edited = editor.edit(policy_document(gates=[gate]), "gates:0", title="New")
    assert edited == policy_document(gates=[gate | {"title": "New"}])


def test_metric_can_be_replaced_with_one_where_lower_is_better(editor):
    rmse = {
        "metric": "rmse",
        "greater_is_better": False,
        "threshold": "0",
        "min_absolute_change": "2.5",
    }
    fields = {f"compare_metrics_1_{key}": value for key, value in rmse.items()}
    edited = editor.edit(MODELS, "gates:0", compare_metrics_0_metric="", **fields)
    assert edited["gates"][0]["compare"]["metrics"] == [rmse | {"min_absolute_change": "-2.5"}]


def test_condition_can_be_replaced_and_cleared(editor):
    edited = editor.edit(MODELS, "approvals:0", when_kinds=[], when_paths="migrations/**, *.sql")
    assert edited["approvals"][0]["when"] == {"paths": ["migrations/**", "*.sql"]}
    assert "when" not in editor.edit(edited, "approvals:0", when_paths="")["approvals"][0]


@pytest.mark.parametrize(
    ("key", "changes", "message"),
    [
        ("gates:0", {"compare_metrics_0_threshold": "NaN"}, "Floor : “NaN” is not a number"),
        ("gates:0", {"compare_metrics_0_metric": ""}, "Enter the name of the metric"),
        ("gates:0", {"compare_metrics_1_threshold": "1"}, "Enter the name of the metric"),
        ("gates:0", {"compare_metrics_1_metric": "f1"}, "Enter a floor or a tolerance for f1"),
        ("gates:1", {"limit_0": "5", "expression": "true"}, "not both"),
        ("approvals:0", {"when_paths": "../x"}, "When these paths change : ../x is not a valid"),
        ("approvals:0", {"roles": ["viewer"]}, "Select a valid choice"),
        ("rollback:new", {"title": "承認"}, "has no approvers"),
    ],
)
def test_invalid_input_is_explained(editor, key, changes, message):
    page = editor.submit(MODELS, key, then="save", **changes)
    assert page.status_code == 422
    assert message in text_of(page)


def test_unknown_rule_or_invalid_document_is_rejected(editor):
    for key in ("", "gates:9", "gates:new", "schema:0", "rollback:-1"):
        assert editor.post(MODELS, edit=key).status_code == 422
    assert editor.post([1], edit="gates:0").status_code == 422


def test_removing_gate_names_what_depends_on_it(editor):
    document = PRESETS["continuous-delivery"] | {
        "approvals": [SECURITY | {"when": {"gates": ["tests"]}}]
    }
    page = editor.post(document, remove="gates:0")
    assert page.status_code == 422
    assert "a condition of the approval rule “Security” and “Standard changes”" in text_of(page)


def test_page_and_denial_name_policy_editors(policy, browse):
    client, name = browse("tom"), factories.admin().display_name
    assert f"To change this policy, ask {name}." in text_of(client.get("/policies/standard/"))
    denied = Editor(client).post(MODELS, edit="gates:0", then="save")
    assert denied.status_code == 403
    assert f"Ask {name}." in text_of(denied)
