"""What runs is judged again when a report about it comes later, and when a waiver ends."""

import re
from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.actions.recheck_gates import recheck_gates
from deployments.tasks import recheck_all_gates, recheck_version_gates
from models_registry.models import Finding
from releases.actions.revoke_waiver import revoke_waiver
from releases.actions.waive import waive_gate
from releases.models import Evidence
from tests.portal.pages.sample_project import FAILED, PASSED, POLICY


@pytest.fixture
def world(kept_world):
    return kept_world


def found(environment):
    return list(Finding.objects.unsettled().filter(environment=environment))


def test_a_later_report_that_fails_opens_a_finding_and_a_mended_one_closes_it(world):
    version = world.version()
    request = world.deployed(world.request(world.release(version)))
    recheck_version_gates(version.pk)
    assert found(world.staging) == []
    world.evidence(version, FAILED)
    recheck_version_gates(version.pk)
    [finding] = found(world.staging)
    assert finding.kind == "no_longer_passes"
    assert f"{request.label}) no longer passes “All tests passed”" in finding.sentence
    recheck_version_gates(version.pk)
    assert found(world.staging) == [finding]
    world.evidence(version, PASSED)
    recheck_version_gates(version.pk)
    assert found(world.staging) == []


def test_it_closes_when_something_else_runs_there(world):
    bad = world.version()
    world.deployed(world.request(world.release(bad)))
    world.evidence(bad, FAILED)
    recheck_all_gates()
    assert found(world.staging)
    world.deployed(world.request(world.release()))
    recheck_all_gates()
    assert found(world.staging) == []


def test_the_end_of_a_waiver_is_said_while_what_it_excused_runs(world):
    version = world.version()
    world.evidence(version, FAILED)
    request = world.request(world.release(version, tested=False))
    until = timezone.now() + timedelta(days=1)
    waiver = waive_gate(
        request.number, gate="tests", reason="Only rounding.", expires_at=until, by=world.rashid
    )
    world.deployed(request)
    recheck_gates(world.staging.pk)
    assert found(world.staging) == []
    revoke_waiver(waiver, reason="It is not only rounding.", by=world.rashid)
    recheck_gates(world.staging.pk)
    [finding] = found(world.staging)
    assert "waiver has expired" in finding.sentence


def test_failure_that_the_waiver_does_not_cover_opens_a_finding(world):
    version = world.version()
    world.evidence(version, FAILED)
    request = world.request(world.release(version, tested=False))
    until = timezone.now() + timedelta(days=1)
    waive_gate(
        request.number, gate="tests", reason="Only rounding.", expires_at=until, by=world.rashid
    )
    world.deployed(request)
    world.evidence(version, FAILED.replace(b"rounding", b"refunds"))
    recheck_gates(world.staging.pk)
    [finding] = found(world.staging)
    assert "waiver has expired" not in finding.sentence


def test_a_stricter_policy_makes_no_alarm_about_what_is_there(world):
    world.deployed()
    gate = {"name": "cover", "evidence": "metrics", "expression": "evidence.coverage > 99"}
    world.policy("stricter", gates=[gate])
    recheck_gates(world.staging.pk)
    assert found(world.staging) == []


def test_a_report_that_grew_old_ends_no_finding_and_another_failure_is_another_one(world):
    gate = {**POLICY["gates"][0], "max_age_hours": 1}
    world.policy("fresh", gates=[gate])
    version = world.version()
    world.deployed(world.request(world.release(version)))
    world.evidence(version, FAILED)
    recheck_version_gates(version.pk)
    [finding] = found(world.staging)
    Evidence.objects.update(added_at=timezone.now() - timedelta(hours=2))
    recheck_version_gates(version.pk)
    assert found(world.staging) == [finding]
    two = FAILED.replace(b"</testsuite>", b"") + FAILED.partition(b">")[2].replace(
        b"rounding", b"b"
    )
    world.evidence(version, two)
    recheck_version_gates(version.pk)
    assert [each.pk for each in found(world.staging)] > [finding.pk]


@pytest.mark.parametrize(("extra_text", "is_kept"), [("", True), (" 4711", False)])
def test_reworded_gate_message_keeps_finding_unless_numbers_differ(world, extra_text, is_kept):
    version = world.version()
    world.deployed(world.request(world.release(version)))
    world.evidence(version, FAILED)
    recheck_version_gates(version.pk)
    [finding] = found(world.staging)
    finding.facts["says"] = re.sub(r"[A-Za-z]+", "old", finding.facts["says"]) + extra_text
    finding.save()
    recheck_version_gates(version.pk)
    [current] = found(world.staging)
    assert (current == finding) is is_kept
