"""A dry run evaluates a change request without creating it."""

import pytest

from audit.models import Event
from releases.errors import InvalidRelease
from releases.models import ChangeRequest, GateResult, Release, Statement
from releases.simulation.dry_run import simulate_change_request
from tests.releases.scenario import junit


def test_dry_run_matches_real_request_and_writes_nothing(scene):
    scene.use_policy()
    release = scene.release()
    tables = (Event, ChangeRequest, GateResult, Statement, Release)
    before = [table.objects.count() for table in tables]
    result = simulate_change_request(release, scene.staging, by=scene.priya)
    assert [table.objects.count() for table in tables] == before
    assert (result.blocking, result.is_approved, result.start.now) == ([], False, True)
    request = scene.request(release, by=scene.priya)
    expected = [
        (gate_result.name, gate_result.outcome) for gate_result in request.gate_results.all()
    ]
    assert [(gate.gate, gate.outcome.outcome) for gate in result.gates] == expected
    assert [rule.name for rule in result.quorum.rules] == [rule["name"] for rule in request.rules]


def test_dry_run_accepts_versions_without_release(scene):
    scene.use_policy()
    good, bad = scene.version(), scene.version("payments-worker")
    scene.evidence(good, junit())
    scene.evidence(bad, junit(failed=1))
    assert simulate_change_request([good.pk], scene.staging, by=scene.priya).blocking == []
    result = simulate_change_request([good.pk, bad.pk], scene.staging, by=scene.priya)
    assert len(result.blocking) == 1
    assert str(bad) in result.blocking[0]
    with pytest.raises(InvalidRelease):
        simulate_change_request([7777], scene.staging, by=scene.priya)


def test_dry_run_excludes_requester_from_approvers(scene):
    scene.use_policy()
    result = simulate_change_request(scene.release(), scene.staging, by=scene.tom)
    assert result.approvers.excluded[scene.tom.pk] == "requested this change"
