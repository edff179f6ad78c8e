"""Escaping a rule by editing its inputs needs permission over that rule, with or without protection."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.create_environment import create_environment
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.actions.update_environment import update_environment
from catalog.actions.update_project import update_project
from catalog.errors import NotPermitted
from deployments.actions.rename_environment import rename_environment
from deployments.actions.set_target import set_target
from releases.actions.activate_baseline import activate_baseline
from releases.actions.activate_policy import activate_policy
from releases.actions.create_period import create_calendar_period
from releases.actions.remove_period import remove_calendar_period
from releases.calendar.environment_calendar import load_environment_calendar
from releases.policy.baselines.scope import get_applicable_baselines
from tests.catalog.protection.helpers import proposed
from tests.catalog.protection.site import PRODUCTION
from tests.support.api_clients import create_api_client


def period(site, kind="freeze", *, starts_in_days=0, **scope):
    starts_at = timezone.now() + timedelta(days=starts_in_days)
    times = {"starts_at": starts_at, "ends_at": starts_at + timedelta(days=1)}
    return create_calendar_period(
        kind, name="Year end", reason="Closing.", **times, **scope, by=site.admin
    )


def test_operator_cannot_escape_production_freeze_by_changing_tier(site):
    period(site, tiers=["production"])
    response = create_api_client(site.otto).patch(PRODUCTION, {"tier": "staging"})
    assert (response.status_code, response.json()["permission"]) == (403, "manage_whole_calendar")
    assert "freeze Year end" in response.json()["detail"]
    assert site.production.tier == "production"
    assert create_api_client(site.oskar).patch(PRODUCTION, {"tier": "staging"}).status_code == 403
    assert create_api_client(site.admin).patch(PRODUCTION, {"tier": "staging"}).status_code == 200


@pytest.mark.parametrize("kind", ["freeze", "window"])
def test_future_project_period_needs_manage_calendar(site, kind):
    period(site, kind, starts_in_days=30, tiers=["production"], projects=[site.project])
    with pytest.raises(NotPermitted, match="manage_calendar"):
        update_environment(site.production, tier="staging", by=site.otto)
    assert update_environment(site.production, tier="staging", by=site.oskar).tier == "staging"


def test_tier_change_cannot_add_alternative_window(site):
    period(site, "window", starts_in_days=5, tiers=["production", "staging"])
    period(site, "window", tiers=["staging"])
    with pytest.raises(NotPermitted, match="change window"):
        update_environment(site.production, tier="staging", by=site.otto)


def test_tier_change_is_allowed_when_no_rule_is_escaped(site):
    period(site)
    period(site, tiers=["staging"])
    remove_calendar_period(period(site, tiers=["production"]), reason="Over.", by=site.admin)
    assert update_environment(site.production, tier="staging", by=site.otto).tier == "staging"


def test_tier_read_by_gate_needs_activate_policy(site):
    expression = 'environment.tier != "production" || evidence.failed == 0'
    gate = {"name": "tests", "evidence": "junit", "expression": expression}
    activate_policy(site.production, site.policy(gates=[gate]), by=site.admin)
    with pytest.raises(NotPermitted, match="the gate tests"):
        update_environment(site.production, tier="staging", by=site.otto)
    assert update_environment(site.production, tier="staging", by=site.oskar).tier == "staging"


def test_risk_tier_that_allows_standard_changes_needs_activate_policy(site):
    activate_policy(site.production, site.policy(standard={"risk_tiers": ["low"]}), by=site.admin)
    assert update_project(site.project, risk_tier="medium", by=site.otto).risk_tier == "medium"
    with pytest.raises(NotPermitted, match="standard changes"):
        update_project(site.project, risk_tier="low", by=site.otto)
    assert update_project(site.project, risk_tier="low", by=site.oskar).risk_tier == "low"


def test_freeze_follows_renamed_environment(site):
    period(site, environments=["production"])
    renamed = rename_environment(site.production, name="live", by=site.otto)
    assert load_environment_calendar(renamed, at=timezone.now()).get_restrictions(timezone.now())


def test_name_required_by_policy_cannot_be_moved_to_another_environment(site):
    version = site.policy(requires={"verified_in": ["staging", "qa"]})
    activate_policy(site.production, version, by=site.admin)
    dev = create_environment(site.project, name="dev", tier="development", by=site.otto)
    for environment, name in [(site.staging, "old"), (dev, "qa")]:
        with pytest.raises(NotPermitted, match="promotion order of production"):
            rename_environment(environment, name=name, by=site.otto)


def test_staging_cannot_be_pointed_at_production_workload(site):
    set_target(site.staging, site.target("elsewhere"), by=site.otto)
    site.bind(site.staging, by=site.otto)
    with pytest.raises(NotPermitted, match="the policy"):
        set_target(site.staging, site.target("payments"), by=site.otto)


def test_new_environment_cannot_be_bound_to_frozen_workload(site):
    period(site, tiers=["production"])
    side = create_environment(site.project, name="side", tier="testing", by=site.oskar)
    set_target(side, site.target("payments"), by=site.oskar)
    site.bind(side, "unrelated", by=site.oskar)
    with pytest.raises(NotPermitted, match="freeze Year end"):
        site.bind(side, "api", by=site.oskar)


@pytest.mark.parametrize(
    ("scope", "edit"),
    [
        (
            {"tiers": ["production"]},
            lambda site, by: update_environment(site.production, tier="staging", by=by),
        ),
        (
            {"risk_tiers": ["high"]},
            lambda site, by: update_project(site.project, risk_tier="critical", by=by),
        ),
    ],
)
def test_leaving_baseline_needs_two_policy_authors(site, scope, edit):
    activate_baseline(site.policy(), **scope, by=site.admin)
    with pytest.raises(NotPermitted, match="edit_policies"):
        edit(site, site.oskar)
    change = proposed(lambda: edit(site, site.admin))
    with pytest.raises(NotPermitted, match="edit_policies"):
        approve_config_change(change, by=site.ada)
    author = set_global_permissions(site.ada, permissions=["edit_policies"], by=site.admin)
    assert approve_config_change(change, by=author).state == "applied"
    site.project.refresh_from_db()
    assert not get_applicable_baselines(site.production)


def test_baseline_keeps_protection_on_for_everything_in_scope(site):
    scope = {"tiers": ["production"], "risk_tiers": ["critical"]}
    activate_baseline(site.policy(), **scope, require_protection=True, by=site.admin)
    assert not site.production.protected

    update_project(site.project, risk_tier="critical", by=site.otto)

    assert site.production.protected
    assert create_environment(site.project, name="eu", tier="production", by=site.otto).protected
    assert update_environment(site.staging, tier="production", by=site.otto).protected
    assert create_api_client(site.admin).patch(PRODUCTION, {"protected": False}).status_code == 409
