"""One can ask what a change would meet, without asking for it."""

import pytest

from audit.models import Event
from releases.errors import InvalidRelease
from releases.models import ChangeRequest, GateResult, Release, Statement
from releases.simulation.dry_run import simulate_change_request
from tests.releases.scenario import junit


def test_the_answer_is_that_of_the_request_itself_and_nothing_is_written(scene):
    scene.in_force()
    release = scene.release()
    tables = (Event, ChangeRequest, GateResult, Statement, Release)
    before = [table.objects.count() for table in tables]
    found = simulate_change_request(release, scene.staging, by=scene.priya)
    assert [table.objects.count() for table in tables] == before
    assert (found.blocking, found.is_approved, found.start.now) == ([], False, True)
    made = scene.request(release, by=scene.priya)
    asked = [(each.name, each.outcome) for each in made.gate_results.all()]
    assert [(each.gate, each.outcome.outcome) for each in found.gates] == asked
    assert [rule.name for rule in found.quorum.rules] == [rule["name"] for rule in made.rules]


def test_versions_that_nobody_sealed_yet_can_be_asked_about(scene):
    scene.in_force()
    good, bad = scene.version(), scene.version("payments-worker")
    scene.evidence(good, junit())
    scene.evidence(bad, junit(failed=1))
    assert simulate_change_request([good.pk], scene.staging, by=scene.priya).blocking == []
    found = simulate_change_request([good.pk, bad.pk], scene.staging, by=scene.priya)
    assert len(found.blocking) == 1
    assert str(bad) in found.blocking[0]
    with pytest.raises(InvalidRelease):
        simulate_change_request([7777], scene.staging, by=scene.priya)


def test_whoever_asks_is_not_counted_among_those_who_would_sign(scene):
    scene.in_force()
    found = simulate_change_request(scene.release(), scene.staging, by=scene.tom)
    assert found.approvers.excluded[scene.tom.pk] == "asked for this change"
