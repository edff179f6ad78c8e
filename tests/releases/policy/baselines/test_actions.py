"""Activating, rolling out, weakening and removing baselines."""

import pytest

from audit.models import Event
from catalog.actions.update_environment import update_environment
from catalog.actions.update_project import update_project
from catalog.errors import DomainError, InvalidInput, NotPermitted
from catalog.models import Environment, Project
from catalog.protection.errors import ApprovalRequired
from releases.actions.activate_baseline import activate_baseline
from releases.actions.remove_baseline import remove_baseline
from releases.actions.save_policy_version import save_policy_version
from releases.errors import InvalidPolicy
from releases.models import BaselinePolicy
from releases.policy.baselines.scope import get_applicable_baselines
from tests.catalog.protection.helpers import approved
from tests.releases.policy.baselines.helpers import (
    RISK,
    add_baseline,
    make_editor,
    refreshed,
    rules_of,
)
from tests.releases.scenario import COVERAGE, SECURITY, TESTS_PASS, policy_document

DOCUMENT = {"gates": [TESTS_PASS], "approvals": [RISK]}
SCOPE = {"tiers": ["staging", "production"], "risk_tiers": ["high"], "require_protection": True}


def active():
    return BaselinePolicy.objects.active().get()


def test_only_policy_editors_manage_baselines(scene):
    baseline = add_baseline(scene)
    project_admin = scene.person("oskar", "project-admin")
    with pytest.raises(NotPermitted):
        activate_baseline(baseline.policy_version, tiers=["testing"], by=project_admin)
    with pytest.raises(NotPermitted):
        remove_baseline(baseline.policy, by=project_admin)


def test_one_action_rolls_a_stricter_version_out_everywhere(scene):
    for environment in (scene.staging, scene.production):
        scene.use_policy(environment, approvals=[])
    add_baseline(scene, scope={"risk_tiers": ["high"]}, **DOCUMENT)
    requests = [
        scene.request(environment=environment_row)
        for environment_row in (scene.staging, scene.production)
    ]
    scheduled = [request.check_again_at for request in requests]
    version = scene.publish_policy("org", gates=[TESTS_PASS], approvals=[RISK, SECURITY])
    assert activate_baseline(version, by=scene.admin).risk_tiers == ["high"]
    for request, before in zip(requests, scheduled, strict=True):
        request.refresh_from_db()
        assert request.check_again_at < before
        assert rules_of(refreshed(scene, request)) == {"org/risk": 1, "org/security": 1}
    event = Event.objects.filter(type="releases.baseline_activated").latest("pk")
    assert (event.facts["data"]["before"], event.facts["data"]["policy"]) == ("org v1", "org v2")


def test_repeating_an_activation_changes_nothing(scene):
    baseline = add_baseline(scene, scope=SCOPE)
    assert activate_baseline(baseline.policy_version, **SCOPE, by=scene.admin) == baseline


def test_widening_applies_immediately(scene):
    baseline = add_baseline(scene, scope={"tiers": ["production"], "projects": [scene.project]})
    activate_baseline(baseline.policy_version, tiers=[], projects=[], by=scene.admin)
    assert get_applicable_baselines(scene.staging) == [active()]


@pytest.mark.parametrize(
    ("document", "scope"),
    [
        ({"gates": []}, {}),
        ({"gates": [{**TESTS_PASS, "expression": "true"}]}, {}),
        ({"approvals": []}, {}),
        ({"emergency": {"approvals": []}}, {}),
        ({"standard": {"max_artifacts": 5}}, {}),
        ({}, {"tiers": ["production"]}),
        ({}, {"risk_tiers": ["critical"]}),
        ({}, {"projects": "payments"}),
        ({}, {"require_protection": False}),
    ],
)
def test_weakening_requires_second_user(scene, document, scope):
    baseline = add_baseline(scene, scope=SCOPE, **DOCUMENT)
    version = scene.publish_policy("org", **DOCUMENT | document)
    if "projects" in scope:
        scope = {"projects": [scene.project]}

    def weaken():
        return activate_baseline(version, **scope, by=scene.admin)

    with pytest.raises(ApprovalRequired):
        weaken()
    assert active() == baseline
    approved(weaken, by=make_editor("erin"))
    assert active().policy_version == version


@pytest.mark.parametrize("reviewer", ["admin", "oskar"])
def test_proposer_and_project_admin_cannot_approve_a_removal(scene, reviewer):
    baseline = add_baseline(scene, **DOCUMENT)
    scene.person("oskar", "project-admin")
    with pytest.raises(DomainError):
        approved(
            lambda: remove_baseline(baseline.policy, by=scene.admin), by=getattr(scene, reviewer)
        )
    assert active() == baseline


def test_approved_removal_ends_the_baseline(scene):
    scene.use_policy(approvals=[SECURITY])
    baseline = add_baseline(scene, **DOCUMENT)
    request = scene.request()
    approved(lambda: remove_baseline(baseline.policy, by=scene.admin), by=make_editor("erin"))
    assert rules_of(refreshed(scene, request)) == {"security": 1}
    assert Event.objects.filter(type="releases.baseline_removed").count() == 1


def test_required_protection_is_turned_on_and_cannot_be_turned_off(scene):
    add_baseline(scene, scope={"tiers": ["production"], "require_protection": True})
    assert [row.name for row in Environment.objects.filter(protected=True)] == ["production"]
    with pytest.raises(DomainError, match="org v1") as error:
        update_environment(scene.production, protected=False, by=scene.admin)
    assert not isinstance(error.value, ApprovalRequired)


@pytest.mark.parametrize(
    ("scope", "document", "edit"),
    [
        ({"tiers": ["production"]}, {}, "tier"),
        ({"risk_tiers": ["high"]}, {}, "risk"),
        (
            {},
            {"gates": [{"name": "closed", "expression": "environment.tier != 'production'"}]},
            "tier",
        ),
        ({}, {"approvals": [RISK], "standard": {"risk_tiers": ["low"]}}, "risk"),
    ],
)
def test_editing_a_tier_does_not_escape_the_baseline(scene, scope, document, edit):
    add_baseline(scene, scope=scope, **document)

    def escape(by):
        if edit == "tier":
            return update_environment(scene.production, tier="staging", by=by)
        return update_project(scene.project, risk_tier="low", by=by)

    with pytest.raises(NotPermitted):
        escape(scene.person("oskar", "project-admin"))
    with pytest.raises(ApprovalRequired):
        escape(scene.admin)


def test_projects_hidden_from_the_editor_stay_in_scope(scene):
    lending = Project.objects.create(slug="lending", risk_tier="low", created_by=scene.admin)
    baseline = add_baseline(scene, scope={"projects": [lending]})
    editor = make_editor("tom")
    activate_baseline(baseline.policy_version, projects=[scene.project], by=editor)
    assert set(active().project_ids) == {lending.pk, scene.project.pk}
    with pytest.raises(InvalidInput):
        activate_baseline(baseline.policy_version, projects=[lending], by=editor)


@pytest.mark.parametrize(
    ("name", "document", "message"),
    [
        (
            "org",
            {"gates": [{"name": "x", "expression": "environment.name != 'prod'"}]},
            "environment.name",
        ),
        ("org", {"requires": {"verified_in": ["staging"]}}, "would also apply there"),
        ("o" * 60, {"gates": [{**COVERAGE, "name": "c" * 60}]}, "limit is 100"),
    ],
)
def test_unsuitable_policy_is_rejected(scene, name, document, message):
    with pytest.raises(InvalidPolicy, match=message):
        add_baseline(scene, name, **document)


def test_draft_is_rejected(scene):
    draft = save_policy_version(
        scene.publish_policy().policy, document=policy_document(), by=scene.admin
    )
    with pytest.raises(InvalidPolicy, match="draft"):
        activate_baseline(draft, by=scene.admin)
