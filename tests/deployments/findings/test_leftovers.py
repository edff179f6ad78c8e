"""A watched namespace attributes what a deployment left to that deployment."""

from dataclasses import replace

import pytest

from assurance.rules.outside_changes import OUTSIDE_CHANGES_SQL
from catalog.actions.update_environment import update_environment
from common.db.raw_sql import fetch_rows
from deployments.actions.report_job_status import report_job_status
from deployments.actions.start_report_only import start_report_only
from deployments.live_state.deployed_versions import get_deployed_state
from releases.state_history.reader import spans_in
from tests import factories
from tests.deployments.findings.test_findings import OTHER, SimulatedWatcher, drifted_spec, image

TOKEN = "t" * 32


def count_outside_changes():
    scope = dict.fromkeys(["since", "until", "projects", "environment", "tier"])
    return len(fetch_rows(OUTSIDE_CHANGES_SQL, scope))


@pytest.fixture
def watched(deployed):
    target = deployed.staging.target
    deployed.set_executor("pipeline", cluster=target.cluster, namespace=target.namespace)
    update_environment(deployed.staging, report_only=True, by=factories.admin())
    deployed.staging.refresh_from_db()
    return SimulatedWatcher(deployed)


def start(watched, release):
    staging = watched.scenario.staging
    return start_report_only(staging, release=release, token=TOKEN, by=factories.admin())


@pytest.mark.parametrize("is_tag", [True, False])
def test_version_of_failed_job_is_attributed(watched, before, is_tag):
    request = watched.scenario.submit(new := watched.scenario.version())
    report_job_status(
        start(watched, request.release.version).pk, TOKEN, status="failed", comment="Timed out."
    )
    spec = drifted_spec(new.digest)
    if is_tag:
        spec = replace(spec, image=f"registry.example.com/payments-api:{new.version}", digest="")
    [finding] = watched.see(image(before.digest), specified=spec)
    assert watched.see(image(new.digest, spec.image), specified=spec) == [finding]
    assert count_outside_changes() == 0
    assert f"{request.label} did not complete" in finding.sentence
    watched.see(image(OTHER), specified=spec)
    assert count_outside_changes() == 1


def test_first_change_after_deployment_without_release_is_attributed(watched):
    start(watched, "9.9")
    digest = factories.digest("9.9")
    assert watched.see(image(digest), specified=drifted_spec(digest))
    assert count_outside_changes() == 0
    watched.see(image(OTHER), specified=drifted_spec())
    assert count_outside_changes() == 1


def test_uncertainty_ends_once_only_the_earlier_version_runs(watched, before):
    staging = watched.scenario.staging
    request = watched.scenario.submit(new := watched.scenario.version())
    report_job_status(
        start(watched, request.release.version).pk, TOKEN, status="failed", comment="Timed out."
    )
    watched.see(image(before.digest), specified=drifted_spec(new.digest))
    assert get_deployed_state(staging.pk).doubts

    watched.see(image(before.digest), specified=drifted_spec(before.digest))

    assert not get_deployed_state(staging.pk).doubts
    first, resumed = spans_in([staging.pk], [before])
    assert first.ended == request.deployments.get().started_at
    assert (resumed.began, resumed.ended) == (
        staging.states.get(cause="observation").started_at,
        None,
    )
