"""Under Small team, one person with every project role deploys nothing but a recent good state.

Each seed is a random incident. The ledger is kept from the manual's rules, and never asks Gatehouse.
"""

import os
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from random import Random

import pytest
from django.core.cache import cache
from django.db import transaction
from django.utils import timezone

from catalog.errors import DomainError
from catalog.models import Role
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.manual_fixes.actions.record_manual_fix import record_manual_fix
from deployments.runner.stop import stop_and_restore
from releases.actions.activate_policy import activate_policy
from releases.actions.review_emergency import review_emergency
from releases.actions.unpin import unpin_environment
from releases.actions.withdraw import withdraw
from tests import factories
from tests.guarantees.rules.base import BaseRules
from tests.guarantees.run import use_ledger_clock
from tests.releases.incidents.team import SMALL_TEAM, OnCallTeam

RUNS = int(os.environ.get("SOAK_RUNS", "6"))
SEED = int(os.environ.get("SOAK_SEED", "1"))
LIMIT = timedelta(hours=72)
ARTIFACTS = ("api", "worker")


@dataclass
class Ledger:
    """``good`` has the states that were not rolled back, oldest first, and until when each ran."""

    now: datetime
    running: dict = field(default_factory=dict)
    good: dict = field(default_factory=dict)

    def allows(self, contents: dict) -> bool:
        result = self.running | contents
        until = self.good.get(frozenset(result.items()))
        return result == self.running or bool(until and self.now - until <= LIMIT)

    def deploy(self, contents: dict) -> None:
        self.good[frozenset(self.running.items())] = self.now
        self.running = self.running | contents
        while frozenset(self.running.items()) in self.good:
            self.good.popitem()


def get_contents(request) -> dict:
    return dict(request.release.artifact_versions.values_list("artifact__name", "version"))


class Incident:
    """Ben acts alone, except where the team releases."""

    def __init__(self, team: OnCallTeam, seed: int, counts: Counter) -> None:
        self.team, self.random, self.counts = team, Random(seed), counts
        self.ledger, self.requests = Ledger(timezone.now()), []

    def request(self, artifacts=(), **fields):
        names = artifacts or self.random.sample(ARTIFACTS, self.random.randint(1, 2))
        versions = [self.team.build("ben", artifact=name) for name in names]
        self.requests.append(self.team.request(*versions, **fields))
        return self.requests[-1]

    def release(self, artifacts=()):
        self.ledger.deploy(get_contents(self.team.ship(self.request(artifacts, kind="emergency"))))

    def stop_release(self):
        request = self.request(kind="emergency")
        self.team.approve(request, self.team.cai)
        assert self.team.starts(request)
        stop_and_restore(request, reason="Hung.", lost=True, by=self.team.ben)

    def wait(self):
        self.ledger.now += timedelta(hours=self.random.choice([25, 50]))

    def roll_back(self):
        self.team.restore()

    def roll_back_to_state(self):
        self.team.restore(to=self.random.choice(self.requests).label)

    def roll_back_to_release(self):
        self.team.roll_back(self.random.choice(self.requests), by=self.team.ben)

    def hotfix(self):
        team = self.team
        team.promote(self.request(), team.production, kind="emergency", by=team.ben)

    def record_fix_and_restore_it(self):
        request = self.random.choice(self.requests)
        for row in request.release.artifact_versions.all():
            fields = {"artifact": row.artifact.name, "version": row.version, "digest": row.digest}
            record_manual_fix(self.team.production, reason="Edited.", **fields, by=self.team.ben)
        self.team.roll_back(request, by=self.team.ben)

    def deploy_alone(self):
        team, ben = self.team, self.team.ben
        with suppress(DomainError):
            unpin_environment(team.production, reason="Done.", by=ben)
        for request in team.production.change_requests.open():
            for decide in (team.approve, team.endorse):
                with suppress(DomainError):
                    decide(team.refresh(request), ben)
            contents = get_contents(request)
            is_allowed = request.kind == "rollback" and self.ledger.allows(contents)
            assert team.starts(request) == is_allowed, (contents, self.ledger, request.reasons)
            self.counts[request.kind, is_allowed] += 1
            if not is_allowed:
                withdraw(request.number, by=ben)
                continue
            deployment = request.deployments.get()
            submit_manual_result(deployment.pk, result="succeeded", comment="Done.", by=ben)
            self.ledger.deploy(contents)
            with pytest.raises(DomainError, match="your own change"):
                review_emergency(request.number, outcome="accepted", notes="Fine.", by=ben)

    def play(self):
        self.release(ARTIFACTS)
        self.ledger.now += 2 * LIMIT
        steps = [self.release] * 4 + [self.wait, self.roll_back, self.roll_back_to_release] * 2
        steps += [
            self.roll_back_to_state,
            self.stop_release,
            self.hotfix,
            self.record_fix_and_restore_it,
        ]
        self.release(ARTIFACTS)
        for step in self.random.sample(steps, len(steps)):
            with suppress(DomainError):
                step()
            self.deploy_alone()


@pytest.mark.slow
@pytest.mark.timeout(max(600, RUNS * 30))
def test_one_person_deploys_exactly_the_recent_good_states(db):
    slugs = Role.objects.exclude(slug__in=["ci", "developer"]).values_list("slug", flat=True)
    team, counts = OnCallTeam(roles=[("ben", slug) for slug in slugs]), Counter()
    policy = factories.policy("ordered", SMALL_TEAM | {"requires": {"verified_in": ["staging"]}})
    activate_policy(team.production, policy, by=team.admin)
    heads = dict(team.heads)
    for run in range(RUNS):
        incident, team.heads = Incident(team, SEED + run * 10**10, counts), dict(heads)
        cache.clear()
        with BaseRules.savepoint(), use_ledger_clock(lambda: incident.ledger):  # noqa: B023 -- used at once
            incident.play()
            transaction.set_rollback(True)
    assert set(counts) == {("rollback", True), ("rollback", False), ("emergency", False)}
