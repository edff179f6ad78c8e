"""Export, plan and apply: round trips, pruning, protection and isolation."""

import re
from datetime import timedelta
from pathlib import Path

import yaml
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.actions.decide_config_change import approve_config_change
from catalog.models import ConfigChange, Environment, Membership, Project
from deployments.actions.set_target import TargetSpec, set_target
from deployments.models import Target
from releases.actions.save_policy_version import save_policy_version
from releases.models import Policy
from tests import factories
from tests.portal.configuration.helpers import SAMPLE, Caller, count_writes, edit, summarize
from tests.support.api_clients import create_api_client

SHOP = "projects:\n- {slug: shop, name: Café shop, risk_tier: high, %s}"
NEW_MEMBER = (
    "    members:\n      - user: shop-ci",
    "    members:\n      - {user: tom, role: security}\n      - user: shop-ci",
)


def get_order():
    return list(Environment.objects.in_use().order_by("position").values_list("name", flat=True))


def test_empty_installation_reproduces_the_export(admin):
    result = admin.apply(SAMPLE)
    assert {row["status"] for row in result["changes"]} == {"immediate"}
    assert admin.export() == admin.export(project="shop") == SAMPLE
    assert Environment.objects.protected().get().name == "production"
    before = count_writes()
    assert admin.apply(SAMPLE, prune=True) == {
        "changes": [],
        "warnings": [],
        "reviews": [],
        "token_can_apply": True,
    }
    assert count_writes() == before


def test_example_in_the_guide_applies(admin):
    guide = Path(__file__).parents[3] / "docs/reference/configuration-file.md"
    (example,) = re.findall(r"```yaml\n(.*?)```", guide.read_text(encoding="utf-8"), re.DOTALL)
    admin.send("apply", example)
    assert admin.apply(example, prune=True)["changes"] == []


def test_source_paths(admin):
    text = SHOP % "source_paths: {api: [./lib/, api], '*': [web]}"
    admin.apply(text)
    stored = {"*": ["web"], "api": ["api", "lib"]}
    assert yaml.safe_load(admin.export())["projects"][0]["source_paths"] == stored
    for unchanged in (text, admin.export(), SHOP % ""):
        assert admin.apply(unchanged)["changes"] == []
    (problem,) = admin.problems(SHOP % "source_paths: {api: [../api]}")
    assert "Invalid path" in problem["message"]
    admin.apply(SHOP % "source_paths: {}")
    assert "source_paths" not in admin.export()


def test_narrower_source_paths_wait_for_approval(admin):
    admin.apply(SAMPLE)
    text = SHOP % "source_paths: {'*': [web]}"
    for _ in range(2):
        assert ("update", "project", "shop", "needs_approval") in summarize(admin.apply(text))
    assert (Project.objects.get(slug="shop").source_paths, ConfigChange.objects.count()) == ({}, 1)


def test_any_text_survives_the_round_trip(admin):
    project = factories.project(
        "no", environments=[("on", "testing"), ("010", "staging"), ("1e3", "staging")]
    )
    project.name, project.description = "1.10", " a: b\r\n\u2028# \x85 😀 \n"
    project.save()
    assert admin.apply(admin.export(), prune=True)["changes"] == []


def test_weakening_changes_wait_and_are_proposed_once(admin, oskar):
    text = edit(
        ("protected: true", "protected: false"),
        ("protected: false", "protected: true"),  # staging: would outdate an earlier proposal
        ("          version: 2", "          version: 1"),
        ("namespace: shop", "namespace: other"),
        ("container: app", "container: main"),
        ("risk_tier: high", "risk_tier: low"),
        NEW_MEMBER,
    )
    result = admin.apply(text)
    assert summarize(result) == [
        ("create", "membership", "shop/security for tom", "needs_approval"),
        ("update", "policy activation", "shop/production", "needs_approval"),
        ("update", "target", "shop/production", "needs_approval"),
        ("create", "binding", "shop/production/api/main", "deferred"),
        ("update", "project", "shop", "needs_approval"),
        ("update", "environment", "shop/staging", "immediate"),
        ("update", "environment", "shop/production", "needs_approval"),
    ]
    assert admin.export() == edit(("protected: false", "protected: true"))
    waiting = [row for row in result["changes"] if row["status"] == "needs_approval"]
    assert all(row["url"].endswith(f"/config-changes/{row['config_change']}/") for row in waiting)

    before = count_writes()
    again = [row for row in admin.apply(text)["changes"] if row["status"] == "needs_approval"]
    assert [row["url"] for row in again] == [row["url"] for row in waiting]
    assert count_writes() == before

    for row in waiting:
        approve_config_change(ConfigChange.objects.get(pk=row["config_change"]), by=oskar.user)
    assert summarize(admin.apply(text)) == [
        ("create", "binding", "shop/production/api/main", "immediate")
    ]


def test_shared_objects_cannot_weaken_a_protected_environment(admin, oskar):
    text = edit(
        ("      - deploy_to_environment", "      - deploy_to_environment\n      - approve_change"),
        ("      - tom", "      - tom\n      - priya"),
    )
    assert summarize(admin.apply(text)) == [
        ("update", "role", "on-call", "needs_approval"),
        ("create", "team member", "platform/priya", "needs_approval"),
    ]
    assert admin.export() == SAMPLE


def test_list_order_is_the_promotion_order(oskar):
    dev, staging, production = (
        f"{{name: {name}, tier: {tier}}}"
        for name, tier in [
            ("dev", "development"),
            ("staging", "staging"),
            ("production", "production"),
        ]
    )
    oskar.apply(SHOP % f"environments: [{dev}, {staging}, {production}]")
    assert get_order() == ["dev", "staging", "production"]
    result = oskar.apply(SHOP % f"environments: [{production}, {dev}, {staging}]")
    assert summarize(result) == [("update", "environment", "shop/production", "needs_approval")]
    assert get_order() == ["dev", "staging", "production"]


def test_only_prune_removes_and_only_in_listed_projects(admin, oskar):
    factories.member("tom", factories.project("lending"))
    lending = admin.export(project="lending")
    text = SHOP % "environments: [], members: []"
    result = oskar.apply(text)
    assert (result["changes"], len(result["warnings"])) == ([], 6)
    assert oskar.apply(SHOP % "", prune=True)["changes"] == [], "omitted keys are not managed"
    assert summarize(oskar.apply(text, prune=True)) == [
        ("remove", "environment", "shop/staging", "immediate"),
        ("remove", "environment", "shop/production", "needs_approval"),
        ("remove", "membership", "shop/ci for shop-ci", "immediate"),
        ("remove", "membership", "shop/on-call for team platform", "immediate"),
        ("remove", "membership", "shop/release-manager for priya", "immediate"),
    ]
    assert Membership.objects.active().get(project__slug="shop").user == oskar.user
    assert admin.export(project="lending") == lending
    assert "staging" not in oskar.export()
    assert summarize(admin.apply(SAMPLE))[0] == (
        "update",
        "environment",
        "shop/staging",
        "immediate",
    )


def test_target_keeps_omitted_settings_and_bindings_unless_pruned(admin):
    unprotected = edit(("protected: true", "protected: false"))
    admin.send("apply", unprotected)
    text = edit(
        ("          sidecars: docker.io/istio/proxyv2\n", ""),
        ("workload: api", "workload: web"),
        text=unprotected,
    )
    assert summarize(admin.apply(text)) == [
        ("create", "binding", "shop/production/web/app", "immediate")
    ]
    assert summarize(admin.apply(text, prune=True)) == [
        ("update", "target", "shop/production", "immediate"),
        ("remove", "binding", "shop/production/api/app", "immediate"),
    ]
    text = edit(("container: app", "container: app\n              replicas: 3"), text=text)
    (change,) = admin.apply(text)["changes"]
    assert change["diff"] == [{"field": "replicas", "before": None, "after": "3"}]
    assert admin.export() == text


def test_changed_membership_is_not_ended_while_its_replacement_waits(admin, oskar):
    text = edit(("2099-01-01", "2100-01-01"))
    (problem,) = oskar.problems(text)
    assert "Use --prune to end it now" in problem["message"]
    assert [row[::3] for row in summarize(oskar.apply(text, prune=True))] == [
        ("remove", "immediate"),
        ("create", "needs_approval"),
    ]
    routine = edit(("role: ci", "role: ci\n        environments: [staging]"), text=text)
    assert summarize(oskar.apply(routine))[0] == (
        "update",
        "membership",
        "shop/ci for shop-ci",
        "immediate",
    )


def test_delegates_and_expired_memberships_are_left_alone(admin):
    project = factories.project()
    priya, now = factories.member("priya", project), timezone.now()
    absence = create_absence(priya, starts_at=now, ends_at=now + timedelta(days=1), by=priya)
    assign_delegate(
        absence,
        membership=priya.memberships.get(),
        person=factories.member("tom", project),
        by=admin.user,
    )
    assert Membership.objects.active().filter(as_deputy__isnull=False).exists()
    exported = admin.export()
    assert exported.count("release-manager") == 1
    result = admin.apply(
        exported + "      - {user: tom, role: risk, expires_at: 2020-01-01T00:00:00Z}\n", prune=True
    )
    assert result["changes"] == []
    assert "has expired" in result["warnings"][0]["message"]


def test_published_versions_and_drafts_are_not_overwritten(admin, oskar):
    (problem,) = admin.problems(edit(("required: 2", "required: 3")))
    assert "standard v2 is published and cannot be changed" in problem["message"]
    document = yaml.safe_load(SAMPLE)["policies"][0]["versions"][0]["document"]
    save_policy_version(
        Policy.objects.get(), document=document | {"description": "x"}, by=admin.user
    )
    for number, message in [
        (3, "is a draft with a different document"),
        (5, "next one of standard is 3"),
    ]:
        policy = {"name": "standard", "versions": [{"version": number, "document": document}]}
        (problem,) = admin.problems(yaml.safe_dump({"policies": [policy]}))
        assert message in problem["message"]


def test_each_change_needs_its_usual_permission(oskar):
    text = edit(
        ("name: Café shop", "name: Shop"), ("title: On-call engineer", "title: Pager"), NEW_MEMBER
    )
    assert len(Caller("tom").problems(text, status=403)) == 3
    (problem,) = oskar.problems(text, status=403)
    assert (problem["line"], problem["code"]) == (3, "not_permitted")
    assert Project.objects.get().name == "Café shop"


def test_read_token_can_only_plan(oskar):
    oskar.client = create_api_client(oskar.user, ["read"])
    assert oskar.send("plan", SAMPLE)["token_can_apply"] is False
    assert oskar.send("apply", SAMPLE, status=403)["required_scope"] == "admin"


def test_hidden_project_is_neither_exported_nor_revealed(oskar):
    olga = Caller("olga")
    assert yaml.safe_load(olga.export()).keys() == {"schema", "roles", "teams", "policies"}
    assert olga.client.get("/api/v1/config/", {"project": "shop"}).status_code == 404
    hidden, missing = (
        str(
            olga.problems(
                (SHOP % "members: []").replace("slug: shop", f"slug: {slug}"),
                status=403,
                prune=True,
            )
        )
        for slug in ("shop", "none")
    )
    assert hidden.replace("shop", "none") == missing
    assert "kubeconfig" not in oskar.export()


def test_stored_credentials_are_neither_exported_nor_lost(admin, oskar):
    url = "https://ci.example.com/hooks/Zx81Kq0Pw7Lm3Nv5Bt9Cy2Dr?job=shop&token=hunter2"
    spec = TargetSpec(executor="webhook", webhook_url=url, webhook_secret="shop.signing")
    set_target(Environment.objects.get(name="staging"), spec, by=admin.user)
    exported = oskar.export()
    assert "https://ci.example.com/hooks/<redacted>?job=shop&token=<redacted>" in exported
    assert oskar.apply(exported, prune=True)["changes"] == []

    (change,) = oskar.apply(edit(("timeout_seconds: 600", "timeout_seconds: 90"), text=exported))[
        "changes"
    ]
    assert change["diff"] == [{"field": "timeout_seconds", "before": "600", "after": "90"}]
    (change,) = oskar.apply(edit(("ci.example.com", "other.example.com"), text=exported))["changes"]
    assert change["status"] == "deferred", "a credential is never sent to another host"
    assert "hunter2" not in str(change)
    assert Target.objects.get(executor="webhook").webhook_url == url


def test_train_templates(admin, oskar):
    factories.project("lending")
    template = """train_templates:
  - name: Weekly
    stages:
      - environments:
          - lending/staging
          - shop/staging
        bake_seconds: 600
      - environments:
          - shop/production
        bake_seconds: 0
"""
    assert summarize(admin.apply(template)) == [("create", "train template", "Weekly", "immediate")]
    assert admin.export().endswith(template)
    assert admin.apply(template)["changes"] == []
    (change,) = admin.apply(edit(("600", "60"), text=template))["changes"]
    assert change["diff"] == [{"field": "stage 1 / bake_seconds", "before": "600", "after": "60"}]
    assert admin.export().count("Weekly") == 1

    assert "Weekly" not in oskar.export() + admin.export(project="shop")
    (hidden,) = oskar.problems(template)
    assert "There is no environment 'lending/staging'" in hidden["message"]
    own = edit(("          - lending/staging\n", ""), text=template)
    factories.member("vera", Project.objects.get(slug="shop"))
    Caller("vera").problems(own, status=403)
    (twice,) = admin.problems(edit(("shop/production", "shop/staging"), text=own))
    assert "only once" in twice["message"]


def test_query_count_does_not_depend_on_unchanged_projects(admin, oskar):
    def count_queries():
        with CaptureQueriesContext(connection) as queries:
            admin.send("plan", admin.export())
        return len(queries)

    before = count_queries()
    for slug in ("lending", "cards"):
        factories.member("tom", factories.project(slug))
    assert count_queries() == before


def test_review_page_shows_permission_labels(admin, oskar, client):
    text = edit(
        ("      - deploy_to_environment", "      - deploy_to_environment\n      - waive_gate"),
        NEW_MEMBER,
    )
    client.force_login(admin.user)
    role, membership = (client.get(row["url"]).text for row in admin.send("apply", text)["changes"])
    assert "permissions / Waive gates" in role
    assert "Approve or reject changes" in membership
    assert "view_project" not in role + membership
