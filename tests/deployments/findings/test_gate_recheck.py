"""Gates of deployed versions are rechecked when new evidence arrives or a waiver ends."""

import re
from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.actions.recheck_gates import recheck_gates
from deployments.tasks import recheck_all_gates, recheck_project, recheck_version_gates
from models_registry.models import Finding
from releases.actions.revoke_waiver import revoke_waiver
from releases.actions.waive import waive_gate
from releases.models import Evidence
from tests.portal.pages.sample_project import FAILED, PASSED, POLICY
from tests.support.broker import capture_tasks, get_keys


def open_findings(environment):
    return list(Finding.objects.unsettled().filter(environment=environment))


def test_failing_evidence_opens_finding_and_passing_evidence_resolves_it(world):
    version = world.version()
    request = world.deployed(world.request(world.release(version)))
    recheck_version_gates(version.pk)
    assert open_findings(world.staging) == []
    world.evidence(version, FAILED)
    recheck_version_gates(version.pk)
    [finding] = open_findings(world.staging)
    assert finding.kind == "no_longer_passes"
    assert f"{request.label}) no longer passes “All tests passed”" in finding.sentence
    recheck_version_gates(version.pk)
    assert open_findings(world.staging) == [finding]
    world.evidence(version, PASSED)
    recheck_version_gates(version.pk)
    assert open_findings(world.staging) == []


def test_finding_resolves_when_another_version_is_deployed(world):
    bad = world.version()
    world.deployed(world.request(world.release(bad)))
    world.evidence(bad, FAILED)
    recheck_all_gates()
    assert open_findings(world.staging)
    with capture_tasks() as tasks:
        world.deployed(world.request(world.release()))
    recheck_project(*get_keys(tasks, recheck_project.name))
    assert open_findings(world.staging) == []


def test_revoked_waiver_opens_finding_for_deployed_version(world):
    version = world.version()
    world.evidence(version, FAILED)
    request = world.request(world.release(version, tested=False))
    until = timezone.now() + timedelta(days=1)
    waiver = waive_gate(
        request.number, gate="tests", reason="Only rounding.", expires_at=until, by=world.rashid
    )
    world.deployed(request)
    recheck_gates(world.staging.pk)
    assert open_findings(world.staging) == []
    revoke_waiver(waiver, reason="It is not only rounding.", by=world.rashid)
    recheck_gates(world.staging.pk)
    [finding] = open_findings(world.staging)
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
    [finding] = open_findings(world.staging)
    assert "waiver has expired" not in finding.sentence


def test_stricter_policy_opens_no_finding_for_deployed_version(world):
    world.deployed()
    gate = {"name": "cover", "evidence": "metrics", "expression": "evidence.coverage > 99"}
    world.policy("stricter", gates=[gate])
    recheck_gates(world.staging.pk)
    assert open_findings(world.staging) == []


def test_stale_evidence_keeps_finding_and_new_failure_replaces_it(world):
    gate = {**POLICY["gates"][0], "max_age_hours": 1}
    world.policy("fresh", gates=[gate])
    version = world.version()
    world.deployed(world.request(world.release(version)))
    world.evidence(version, FAILED)
    recheck_version_gates(version.pk)
    [finding] = open_findings(world.staging)
    Evidence.objects.update(added_at=timezone.now() - timedelta(hours=2))
    recheck_version_gates(version.pk)
    assert open_findings(world.staging) == [finding]
    two_failures = FAILED.replace(b"</testsuite>", b"") + FAILED.partition(b">")[2].replace(
        b"rounding", b"b"
    )
    world.evidence(version, two_failures)
    recheck_version_gates(version.pk)
    assert [current.pk for current in open_findings(world.staging)] > [finding.pk]


@pytest.mark.parametrize("is_legacy", [False, True])
@pytest.mark.parametrize(("extra_text", "is_kept"), [("", True), (" 4711", False)])
def test_reworded_gate_message_keeps_finding_unless_numbers_differ(
    world, extra_text, is_kept, is_legacy
):
    version = world.version()
    world.deployed(world.request(world.release(version)))
    world.evidence(version, FAILED)
    recheck_version_gates(version.pk)
    [finding] = open_findings(world.staging)
    finding.facts["says"] = re.sub(r"[A-Za-z]+", "old", finding.facts["says"]) + extra_text
    finding.facts["violations"] += extra_text
    if is_legacy:
        del finding.facts["violations"]
    finding.save()
    recheck_version_gates(version.pk)
    [current] = open_findings(world.staging)
    assert (current == finding) is is_kept
