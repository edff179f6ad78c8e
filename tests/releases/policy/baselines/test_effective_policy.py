"""A project's own policy can add to a baseline but never remove or loosen any part of it."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.errors import InvalidInput, NotPermitted
from catalog.models import Environment
from deployments.live_state.gate_recheck import find_failing_gates
from releases.actions.waive import waive_gate
from releases.errors import NotAnApprover
from releases.models import BaselinePolicy
from releases.policy.baselines.effective import get_effective_policy, get_evaluated_policy
from releases.policy.document import Policy
from releases.simulation.dry_run import simulate_change_request
from releases.simulation.policy_replay import replay_policy
from tests.releases.policy.baselines.helpers import (
    RISK,
    add_baseline,
    approve_as,
    gates_of,
    make_editor,
    refreshed,
    rules_of,
)
from tests.releases.scenario import (
    COVERAGE,
    ENGINEERING,
    SECURITY,
    TESTS_PASS,
    in_an_hour,
    junit,
    policy_document,
)
from tests.support.cached_fixtures import cached_fixture
from tests.support.state_history import record_success

PATCHES = {"largest_jump": "patch"}


def deploy(scene, request):
    record_success(request)
    return request


def release_of(scene, label):
    version = scene.version()
    version.version = label
    version.save()
    return scene.release(version)


@cached_fixture
def live(scene):
    """1.4.1 runs on staging under a policy without gates or approvers."""
    scene.use_policy(gates=[], approvals=[])
    return deploy(scene, scene.request(release_of(scene, "1.4.1")))


def test_baseline_adds_gates_and_rules(scene):
    scene.use_policy(gates=[], approvals=[ENGINEERING])
    add_baseline(scene, gates=[TESTS_PASS], approvals=[SECURITY])
    assert scene.request(scene.release(tested=False)).state == "blocked"
    request = scene.request()
    assert rules_of(request) == {"org/security": 1, "engineering": 1}
    assert approve_as(request, scene.tom).state == "awaiting_approval"
    assert approve_as(request, scene.sofia).state == "queued"


@pytest.mark.parametrize(
    ("scope", "applies"),
    [
        ({}, True),
        ({"tiers": ["staging"], "risk_tiers": ["high", "critical"]}, True),
        ({"tiers": ["production"]}, False),
        ({"tiers": ["staging"], "risk_tiers": ["low"]}, False),
    ],
)
def test_baseline_is_in_the_statement_only_where_it_applies(scene, scope, applies):
    scene.use_policy(approvals=[ENGINEERING, SECURITY])
    request = approve_as(scene.request(), scene.tom)
    digest = request.statement.digest
    baseline = add_baseline(scene, scope=scope, approvals=[RISK])
    request = refreshed(scene, request)
    assert ("baselines" in request.statement.document) is applies
    assert (request.statement.digest != digest) is applies
    assert request.approvals.get().void_reason.startswith("a baseline policy") is applies
    assert (scene.staging in baseline.selector.environments()) is applies


def test_equal_names_do_not_shadow_the_baseline(scene):
    scene.use_policy(
        gates=[{"name": "tests", "expression": "true"}],
        approvals=[{**ENGINEERING, "name": "security"}],
    )
    add_baseline(scene, gates=[TESTS_PASS], approvals=[SECURITY])
    blocked = scene.request(scene.release(tested=False))
    assert (gates_of(blocked)["tests"], gates_of(blocked)["org/tests"]) == ("pass", "inconclusive")
    assert approve_as(scene.request(), scene.tom, scene.priya).state == "awaiting_approval"


def test_rules_with_the_same_approvers_merge_to_the_larger_count(scene):
    scene.use_policy(approvals=[{**ENGINEERING, "required": 2}, SECURITY])
    add_baseline(scene, approvals=[ENGINEERING, SECURITY])
    assert rules_of(scene.request()) == {"org/engineering": 2, "org/security": 1}


def test_baseline_rule_absorbs_only_one_rule_of_the_project(scene):
    scene.use_policy(approvals=[ENGINEERING, {**ENGINEERING, "name": "second"}])
    add_baseline(scene, approvals=[ENGINEERING])
    assert rules_of(scene.request()) == {"org/engineering": 1, "second": 1}


@pytest.mark.reasons("no_policy")
def test_baseline_alone_does_not_unblock_an_environment_without_a_policy(scene):
    add_baseline(scene, gates=[TESTS_PASS])
    request = scene.request()
    assert (request.state, gates_of(request)["org/tests"]) == ("blocked", "pass")
    assert "has no active policy" in request.blocking[0]


@pytest.mark.parametrize("kind", ["emergency", "rollback"])
def test_project_shortcut_keeps_the_baseline_rules(scene, live, kind):
    deploy(scene, scene.request(release_of(scene, "1.4.2")))
    scene.use_policy(gates=[], **{kind: {"approvals": []}})
    add_baseline(scene, approvals=[RISK])
    request = scene.request(live.release, kind=kind, incident="INC-1")
    assert (request.state, rules_of(request)) == ("awaiting_approval", {"org/risk": 1})


def test_baseline_emergency_rules_replace_only_its_own(scene):
    scene.use_policy(approvals=[ENGINEERING])
    add_baseline(scene, approvals=[RISK], emergency={"approvals": [SECURITY]})
    with pytest.raises(InvalidInput, match="incident"):
        scene.request(kind="emergency")
    request = scene.request(kind="emergency", incident="INC-1")
    assert rules_of(request) == {"org/security": 1, "engineering": 1}


@pytest.mark.reasons("always_reviewed")
def test_standard_change_of_the_project_keeps_the_baseline_rules(scene, live):
    scene.use_policy(standard=PATCHES)
    add_baseline(scene, approvals=[SECURITY])
    request = scene.request(release_of(scene, "1.4.2"))
    assert (request.state, rules_of(request)) == ("awaiting_approval", {"org/security": 1})
    assert request.statement.document["standard"]["result"] is False
    with pytest.raises(NotAnApprover):
        approve_as(request, scene.tom)
    assert approve_as(request, scene.sofia).state == "queued"


def test_standard_change_of_the_baseline_keeps_the_project_rules(scene, live):
    scene.use_policy(approvals=[SECURITY])
    add_baseline(scene, approvals=[SECURITY], standard=PATCHES)
    request = scene.request(release_of(scene, "1.4.2"))
    assert rules_of(request) == {"security": 1}
    scene.use_policy(approvals=[SECURITY], standard=PATCHES)
    request = refreshed(scene, request)
    assert (request.state, request.statement.document["standard"]["result"]) == ("queued", True)


def test_waiving_a_baseline_gate_needs_permission_over_policies(scene):
    scene.use_policy(gates=[COVERAGE])
    add_baseline(scene, gates=[COVERAGE])
    request = scene.request()
    arguments = {"reason": "accepted", "expires_at": in_an_hour(), "by": scene.sofia}
    with pytest.raises(NotPermitted, match="baseline"):
        waive_gate(request.number, gate="org/coverage", **arguments)
    waive_gate(request.number, gate="coverage", **arguments)
    assert refreshed(scene, request).state == "blocked"
    with pytest.raises(NotPermitted):
        waive_gate(request.number, gate="org/coverage", **arguments | {"by": make_editor("erin")})
    waive_gate(request.number, gate="org/coverage", **arguments | {"by": make_editor("rashid")})
    assert gates_of(refreshed(scene, request))["org/coverage"] == "waived"


def test_shortest_time_limits_apply(scene):
    def limits(hours):
        names = ("approval_ttl_hours", "request_ttl_hours", "missed_start_hours")
        return dict.fromkeys(names, hours) | {"emergency": {"review_within_hours": hours}}

    scene.use_policy(**limits(100))
    add_baseline(scene, **limits(2))
    add_baseline(scene, "other")
    request = scene.request()
    policy = get_evaluated_policy(request)
    assert policy == get_effective_policy(scene.staging).policy
    assert (policy.approval_ttl_hours, policy.missed_start_hours) == (2, 2)
    assert policy.emergency.review_within_hours == 2
    assert request.expires_at < timezone.now() + timedelta(hours=2)


def test_project_cannot_allow_unknown_authors(scene):
    scene.use_policy()
    add_baseline(scene, separation_of_duties={"unknown_authors": "block"})
    request = scene.request(scene.release(scene.version(authors=[])))
    assert gates_of(request)["known authors"] == "fail"


def test_baseline_soak_time_is_checked_separately(scene, live):
    requires = {"verified_in": ["staging"]}
    scene.use_policy(scene.production, requires=requires)
    add_baseline(scene, scope={"tiers": ["production"]}, requires={**requires, "soak_hours": 4})
    gates = gates_of(scene.request(live.release, scene.production))
    assert (gates["verified in staging"], gates["org/verified in staging"]) == (
        "pass",
        "inconclusive",
    )


@pytest.mark.reasons("protection_required")
def test_unprotected_environment_is_blocked_when_protection_is_required(scene):
    scene.use_policy()
    add_baseline(scene, scope={"require_protection": True})
    Environment.objects.update(protected=False)
    request = scene.request()
    assert "requires a protected environment" in request.blocking[0]
    Environment.objects.update(protected=True)
    assert refreshed(scene, request).state == "awaiting_approval"


def test_dry_run_includes_the_baseline(scene):
    scene.use_policy(gates=[], approvals=[])
    add_baseline(scene, gates=[COVERAGE])
    assert not simulate_change_request(scene.release(), scene.staging, by=scene.tom).is_approved


def test_replay_of_a_project_policy_includes_the_baseline(scene, live):
    add_baseline(scene, gates=[COVERAGE])
    result = replay_policy(Policy.from_document(policy_document(gates=[])), scene.staging)
    assert [case.number for case in result.blocked] == [live.number]


def test_live_version_is_checked_against_the_baseline_it_was_approved_under(scene):
    scene.use_policy(gates=[], approvals=[])
    add_baseline(scene, gates=[TESTS_PASS])
    request = deploy(scene, scene.request())
    BaselinePolicy.objects.update(ended_at=timezone.now())
    scene.evidence(request.release.items.get().artifact_version, junit(failed=1))
    assert [closed.gate for closed in find_failing_gates(scene.staging, timezone.now())] == [
        "org/tests"
    ]
