"""Names and patterns are checked when a policy is saved, and on stored policies."""

import io
import json

import pytest

from catalog.actions.create_team import create_team
from releases.actions.activate_policy import activate_policy
from releases.actions.add_evidence import add_evidence
from releases.actions.publish_policy import publish_policy
from releases.actions.save_policy_version import save_policy_version
from tests import factories
from tests.portal.admin_pages.test_policy_draft import EDIT
from tests.portal.admin_pages.test_policy_pages import text_of
from tests.portal.admin_pages.test_policy_rule_forms import MODELS
from tests.portal.admin_pages.test_policy_rule_forms import editor as editor
from tests.releases.scenario import TESTS_PASS, policy_document
from tests.support.api_clients import create_api_client
from tests.support.form_values import get_form_values

COVERAGE = {"name": "lines", "evidence": "coverage", "expression": "evidence.line_percent >= 80"}
LICENSES = {"name": "licenses", "licenses": {"deny": ["SSPL-1.0"]}}
DOCUMENT = policy_document(gates=[TESTS_PASS, COVERAGE, LICENSES])


def build(project, artifact="api", paths=("migrations/002_drop.sql", "src/app.py")):
    return factories.version(
        project,
        artifact,
        authors_since="a" * 40,
        commits=[],
        other_commits=["b" * 40],
        changed_paths=list(paths),
    )


def with_rule(**fields):
    rule = {"name": "database", "roles": ["developer"], "required": 1, **fields}
    return policy_document(approvals=[rule])


@pytest.fixture(autouse=True)
def builds(policy, payments):
    build(payments, "worker")
    return build(payments)


@pytest.mark.parametrize(
    ("key", "field", "typed", "stored"),
    [
        ("approvals:0", "when_paths", "migrations/ *.sql", '["migrations/", "*.sql"]'),
        ("approvals:0", "when_paths", "migrations/; '*.sql'", '["migrations/", "*.sql"]'),
        ("approvals:0", "when_paths", '"My Documents/"', '["My Documents/"]'),
        ("approvals:0", "when_artifacts", "api worker", '["api", "worker"]'),
        ("gates:0", "applies_to_artifacts", "api; worker", '["api", "worker"]'),
        ("gates:2", "licenses_deny", "AGPL-3.0 GPL-3.0", '["AGPL-3.0", "GPL-3.0"]'),
        ("gates:2", "licenses_deny", "Apache License 2.0", '["Apache License 2.0"]'),
        (
            "gates:2",
            "licenses_deny",
            "Apache License, Version 2.0",
            '["Apache License Version 2.0"]',
        ),
        ("gates:1", "limit_0", "80,5%", "line_percent >= 80.5"),
    ],
)
def test_typed_value_is_stored_as_meant(editor, key, field, typed, stored):
    assert stored in json.dumps(editor.edit(DOCUMENT, key, **{field: typed}))


@pytest.mark.parametrize(
    ("key", "field", "typed", "advice"),
    [
        ("approvals:0", "when_paths", "/migrations/ @acme/dba", "Did you mean /migrations/?"),
        ("approvals:0", "when_paths", "^migrations/.*$", "Did you mean migrations/**?"),
        ("approvals:0", "when_paths", ".sql", "Did you mean *.sql?"),
        ("approvals:0", "when_paths", "migrations db", "Separate migrations and db with commas"),
        ("approvals:0", "users", "Tom", "Did you mean tom?"),
        ("approvals:0", "users", "@sofia", "Did you mean sofia?"),
        ("approvals:0", "users", "@acme/dba", "enter dba under Teams"),
        ("approvals:0", "users", "zed", "No user has the username zed"),
        ("approvals:0", "teams", "@acme/dba", "Did you mean dba?"),
        ("approvals:0", "teams", "Database Admins", "Did you mean dba?"),
        ("gates:0", "applies_to_artifacts", "ghcr.example/shop/api:1.0", "such as api"),
        ("gates:2", "licenses_deny", "SSLP-1.0", "Did you mean SSPL-1.0?"),
        ("approvals:0", "when_paths", "docs/My Notes/, *.sql", "put it in quotes"),
        ("approvals:0", "when_paths", "/migrations/ dba@example.com", "Did you mean /migrations/?"),
        ("gates:1", "limit_0", "0,85", "Enter 85%, or 0.85% if"),
        ("gates:1", "limit_0", "-5", "Enter 0 or more"),
        ("gates:1", "limit_0", "800", "Enter 100 or less"),
    ],
)
def test_form_rejects_mistake_and_keeps_the_input(editor, key, field, typed, advice):
    create_team(slug="dba", name="Database Admins", by=factories.admin())
    page = editor.submit(DOCUMENT, key, "save", **{field: typed})
    form = page.context["form"]
    assert page.status_code == 422 and advice in form.errors[field][0]
    assert form[field].value() == typed


@pytest.mark.parametrize(
    ("field", "typed", "shown"),
    [
        ("when_paths", "*.sql", "*.sql matches migrations/002_drop.sql"),
        ("when_paths", "Migrations/", "recent builds changed. Did you mean migrations/?"),
        ("when_paths", "/app.py", "Did you mean **/app.py?"),
        ("when_artifacts", "*", "* matches api and worker"),
        ("when_artifacts", "API", "API matches no artifact. Did you mean api?"),
    ],
)
def test_matches_are_shown_while_typing_and_after_saving(editor, field, typed, shown):
    assert shown in text_of(editor.submit(DOCUMENT, "approvals:0", "check", **{field: typed}))
    saved = editor.submit(DOCUMENT, "approvals:0", "save", **{field: typed})
    assert shown in text_of(editor.client.get(saved.url))


def test_metric_shows_its_latest_value_and_scale(editor, builds):
    report = json.dumps({"bleu": 41.5, "accuracy": 0.9}).encode()
    add_evidence(builds, kind="metrics", stream=io.BytesIO(report), by=factories.admin())
    gate = {key: value for key, value in MODELS["gates"][0].items() if key != "applies_to"}
    document = policy_document(gates=[gate])

    def submit(then, metric, floor="85%"):
        fields = {"compare_metrics_0_metric": metric, "compare_metrics_0_threshold": floor}
        return text_of(editor.submit(document, "gates:0", then, **fields))

    assert "accuracy matches accuracy (latest: 0.9)" in submit("check", "accuracy")
    assert "has the metric Acuracy. Did you mean accuracy?" in submit("check", "Acuracy")
    assert "bleu is not between 0 and 1" in submit("save", "bleu")
    assert "accuracy is between 0 and 1" in submit("save", "accuracy", "85")
    assert "accuracy is never negative" in submit("save", "accuracy", "-0,85")
    tolerance = editor.submit(document, "gates:0", compare_metrics_0_min_absolute_change="2")
    assert "Enter a difference such as 0.02" in text_of(tolerance)


@pytest.mark.parametrize(("typed", "error"), [("85%", "not between 0 and 1"), ("-1", "0 or more")])
def test_current_limit_gives_the_scale_of_an_unreported_metric(editor, typed, error):
    gate = {"name": "coverage", "evidence": "metrics", "expression": "evidence.coverage >= 80"}
    assert error in text_of(editor.submit(policy_document(gates=[gate]), "gates:0", limit_0=typed))


def test_json_editor_rejects_only_new_mistakes(editor, policy):
    mistaken = with_rule(users=["zed"])
    page = editor.post(mistaken)
    assert page.status_code == 422 and "No user has the username zed" in text_of(page)
    save_policy_version(policy, document=mistaken, by=factories.admin())
    assert editor.post(mistaken | {"description": "Changed."}).status_code == 302
    assert editor.submit(mistaken, "approvals:0", "save", title="Data").status_code == 302


def test_api_accepts_mistakes_and_returns_warnings_everywhere(editor):
    client, url = create_api_client(factories.admin()), "/api/v1/policies/standard/versions/"
    document = with_rule(users=["zed"], when={"paths": ["migrations/ *.sql", "*.sql"]})
    saved = client.post(url, document, format="json")
    warnings = saved.json()["warnings"]
    assert saved.status_code == 201 and len(warnings) == 2
    assert "Did you mean migrations/, *.sql?" in warnings[0]
    assert client.post(f"{url}2/publish/").json()["warnings"] == warnings
    assert client.get(f"{url}2/").json()["warnings"] == warnings
    activation = client.put(
        "/api/v1/projects/payments/environments/staging/policy/",
        {"policy": "standard", "version": 2},
        format="json",
    )
    assert activation.json()["warnings"][-2:] == warnings
    assert warnings[1] in text_of(editor.client.get("/policies/standard/"))
    assert "Check names" in text_of(editor.client.get("/policies/"))


def test_matches_come_only_from_visible_projects(browse):
    build(factories.project("hidden"), "secret-api", ["secret/plan.sql"])
    factories.policy("unused", with_rule(when={"paths": ["*.sql"], "artifacts": ["*api"]}))
    assert "secret/plan.sql" in text_of(browse("admin").get("/policies/unused/"))
    page = text_of(browse("tom").get("/policies/unused/"))
    assert "migrations/002_drop.sql" in page and "secret" not in page


def test_editor_opened_before_another_version_saves_nothing(editor, policy):
    opened = editor.client.get(EDIT).context["form"]
    mine, based_on = json.loads(opened["document"].value()), opened["based_on"].value()
    theirs = publish_policy(
        save_policy_version(policy, document=DOCUMENT, by=factories.admin()), by=factories.admin()
    )
    removed = editor.post(mine, remove="gates:0", based_on=based_on)
    rule = editor.post(mine, edit="gates:0", based_on=based_on)
    for page in (removed, rule):
        assert f'name="based_on" value="{based_on}"' in page.text
    fields = get_form_values(rule.context["form"], title="Mine")
    for page in (
        editor.post(mine, based_on=based_on),
        editor.post(mine, edit="gates:0", then="save", based_on=based_on, **fields),
    ):
        assert page.status_code == 409 and "after you opened the editor" in text_of(page)
    assert policy.versions.latest("number") == theirs
    assert editor.post(mine, based_on=theirs.digest).status_code == 302


def test_draft_that_was_replaced_is_not_published_unseen(editor, policy):
    fields = dict(editor.client.get("/policies/standard/").context["publish_fields"])
    draft = save_policy_version(policy, document=DOCUMENT, by=factories.admin())
    page = editor.client.post("/policies/standard/versions/2/publish/", fields)
    draft.refresh_from_db()
    assert page.status_code == 409 and draft.state == "draft"


def test_title_follows_the_limit_that_it_states(editor):
    document = policy_document(gates=[COVERAGE | {"title": "Line coverage is at least 80%"}])
    [gate] = editor.edit(document, "gates:0", limit_0="50")["gates"]
    assert gate["title"] == "Line coverage is at least 50%"


@pytest.mark.parametrize("field", ["sbom:licences:deny", "bot_paths"])
def test_saving_does_not_drop_input_in_the_side_panel(editor, field):
    unchanged = {"coverage:coverage:percent": "80", "sbom:licences:deny": "AGPL-*, SSPL-1.0"}
    document = policy_document(gates=[{"name": "review", "code_review": {}}])
    page = editor.post(document, **unchanged | {field: "GPL-3.0"})
    assert page.status_code == 422 and "in the side panel" in page.text
    assert 'value="GPL-3.0"' in page.text
    assert editor.post(document, **unchanged).status_code == 302


def test_policy_choice_does_not_replace_a_newer_activation(editor, payments):
    url = "/projects/payments/environments/production/policy/"
    mine, theirs = (factories.policy(name, DOCUMENT) for name in ("mine", "theirs"))
    choice = get_form_values(editor.client.get(url).context["form"], policy_version=mine.pk)
    wizard = "/projects/payments/set-up/"
    [form] = [
        row["form"]
        for row in editor.client.get(wizard).context["steps"]
        if row["step"].name == "policy"
    ]
    activate_policy(payments.environments.get(name="production"), theirs, by=factories.admin())
    for page in (
        editor.client.post(url, choice),
        editor.client.post(f"{wizard}policy/", get_form_values(form)),
    ):
        assert page.status_code == 422 and "after you opened this form" in page.text
