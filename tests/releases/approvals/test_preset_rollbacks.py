"""Under every production preset, one approver is enough for a rollback."""

import json
from datetime import timedelta

import pytest
from django.db.models import F

from deployments.runner.deploy import run_deployment
from integrations.ci_gates.actions.check_gate import check_gate
from releases.models import EnvironmentState
from releases.policy.document import Policy
from releases.policy_presets import get_policy_presets
from tests.releases.approvals.duties.helpers import trivy
from tests.releases.team import Team


def scan(team, version, *ids, by=None):
    team.upload(version, json.dumps(trivy(*ids)).encode(), kind="vulnerabilities", by=by)
    return version


@pytest.mark.parametrize("preset", sorted(set(get_policy_presets()) - {"nobody-signs"}))
def test_one_approver_meets_the_rollback_rule(preset):
    policy = Policy.from_document(get_policy_presets()[preset]["document"])
    assert [rule.required for rule in policy.rollback] == [1]


@pytest.mark.parametrize("preset", ["soc-2", "pci-dss"])
def test_only_vulnerabilities_that_already_run_let_a_rollback_to_an_old_state_through(db, preset):
    team = Team(preset=preset, roles=[("sofia", "security"), ("rita", "risk")])
    old, new = (scan(team, team.build("cai")) for _ in range(2))
    first = team.ship(team.request(old))
    team.ship(team.request(new))
    EnvironmentState.objects.update(finished_at=F("finished_at") - timedelta(days=4))
    scan(team, old, "CVE-2026-1", "CVE-2026-2")
    scan(team, new, "CVE-2026-1")
    rollback = team.roll_back(first, by=team.ann)
    assert rollback.state == "blocked"
    scan(team, new, "CVE-2026-2", "CVE-2026-1", by=team.ann)
    assert team.refresh(rollback).state == "blocked"

    scan(team, new, "CVE-2026-1", "CVE-2026-2")
    assert team.request(scan(team, team.build("cai"), "CVE-2026-1")).state == "blocked"
    assert team.approve(team.refresh(rollback), team.cai) == "queued"
    assert (
        "already run" in rollback.gate_results.get(name="no-critical-flaw", outcome="warn").detail
    )
    run_deployment(rollback.number, worker="celery@one")
    assert (
        check_gate(team.production, run="1", commit=old.commit, by=team.ci).decision == "approved"
    )
