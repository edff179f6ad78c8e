"""Play a random history, then change the settings. Reports change only in names and by corrections (R10)."""

import random

import pytest
from django.db import transaction
from django.db.models import F
from django.utils import timezone

from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import run_checks
from assurance.controls.scope import ControlScope
from catalog.actions.add_identity import add_identity
from catalog.actions.end_membership import end_membership
from catalog.actions.update_environment import update_environment
from catalog.actions.update_user import update_user
from catalog.models import Tier
from deployments.actions.rename_environment import rename_environment
from deployments.actions.set_target import TargetSpec, set_target
from deployments.findings.kinds.drift import KIND
from deployments.findings.transitions import open_finding
from releases.actions.activate_policy import activate_policy
from releases.actions.submit import submit
from releases.policy_presets import get_or_create_preset_policy
from tests.assurance.change_facts.comparison import store
from tests.assurance.change_report.report import API, api_client, read_csv
from tests.guarantees.test_state_machine import SEED
from tests.portal.pages.sample_project import FAILED, PASSED
from tests.releases.team import Team

AUTHORS = ("ann", "ben", "ann cai", "outsider@example.org", "bot@renovateapp.com")
PRESENT_STATE = {"unprotected-production", "leavers-hold-nothing", "log-sealed"}
"""These checks describe today."""
CORRECTED = {"authors", "independent", "exceptions", "exception_details", "notes", "corrections"}


def play_history(team, chance):
    staging = team.project.environments.get(name="staging")
    set_target(staging, TargetSpec(executor="manual"), by=team.admin)
    activate_policy(
        staging, get_or_create_preset_policy("nobody-signs", by=team.admin), by=team.admin
    )
    deployed = []
    for name in chance.sample(AUTHORS, len(AUTHORS)):
        report = chance.choice([PASSED, FAILED]) if deployed else PASSED
        request = team.request(team.build(name, report=report))
        if chance.random() < 0.7:
            team.ship(submit(request.release, staging, by=team.ci))
        if report == FAILED:
            team.waive(request, by=team.sam)
        deployed.append(team.ship(team.refresh(request)))
    team.ship(team.roll_back(deployed[0], by=team.ben))
    for environment in (staging, team.production):
        with transaction.atomic():
            open_finding(
                environment, KIND.name, place="api", sentence="Replaced.", severity="high", facts={}
            )


def change_settings(team, chance):
    admin, environments = team.admin, list(team.project.environments.all())
    for environment in environments:
        tier = Tier.PRODUCTION if environment.name == "staging" else chance.choice(Tier.values[:-1])
        update_environment(environment, tier=tier, by=admin)
        preset = chance.choice(["soc-2", "nobody-signs", "continuous-delivery"])
        activate_policy(environment, get_or_create_preset_policy(preset, by=admin), by=admin)
    team.project.environments.update(position=100 - F("position"))
    for user in chance.sample(team.members, 2):
        for membership in user.memberships.all():
            end_membership(membership, by=admin)
        update_user(
            user, full_name=f"{user.display_name} Renamed", email=f"new.{user.email}", by=admin
        )
    rename_environment(team.production, name="production-renamed", by=admin)


def export(team, until, tier):
    response = api_client(team.admin).get(f"{API}csv/", {"until": until.isoformat(), "tier": tier})
    return [
        {name: text.replace(" Renamed", "").replace("-renamed", "") for name, text in row.items()}
        for row in read_csv(response)
    ]


def count_checks(until, tier):
    checks = [check for name, check in get_all_checks().items() if name not in PRESENT_STATE]
    results = run_checks(
        checks, ControlScope(projects=None, tier=tier or None, until=until), whole=True
    )
    return {
        name: (row.cases, row.exceptions, row.not_shown_count, row.listed_count)
        for name, row in results.items()
    }


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(SEED, SEED + 3))
def test_later_settings_do_not_change_the_past(db, seed):
    chance = random.Random(seed)
    team = Team(protected=False, roles=[("sam", "security")])
    play_history(team, chance)
    until, tiers = timezone.now(), ("", "production", "staging")
    if chance.random() < 0.5:
        store()
    before = {tier: (export(team, until, tier), count_checks(until, tier)) for tier in tiers}
    assert (
        len(before["production"][0]) == len(AUTHORS) + 3
    )  # a rollback, an outside change and a gap

    change_settings(team, chance)

    for _ in range(2):
        assert {
            tier: (export(team, until, tier), count_checks(until, tier)) for tier in tiers
        } == before
        store()
    add_identity(
        chance.choice(team.members), kind="email", value="outsider@example.org", by=team.admin
    )
    after = export(team, until, "")
    assert after != before[""][0]
    for old, new in zip(before[""][0], after, strict=True):
        assert {name for name in old if old[name] != new[name]} <= (
            CORRECTED if new["corrections"] else set()
        )
