"""The requests that follow an import, or wait for it."""

from io import BytesIO

import pytest

from releases.actions.add_evidence import add_evidence
from releases.actions.submit_automatically import RequestCause, open_automatic_request
from releases.policy.document import Policy
from releases.simulation.policy_replay import replay_policy
from releases.tasks import reevaluate_project
from tests import factories
from tests.deployments.targets.test_import import (
    SECURITY,
    TESTS_GATE,
    approve_and_run,
    require_gates,
)
from tests.deployments.targets.watched import start, submit_import, watch
from tests.releases.scenario import junit


def test_later_requests_and_replays_accept_the_unchanged_import(scenario, api):
    start(api, "web")
    start(api, "worker")
    require_gates(scenario)
    imported = submit_import(scenario, watch(scenario, api, "kubernetes"))
    approve_and_run(imported)
    worker = imported.release.artifact_versions.get(artifact__name="worker")
    scenario.policy("tested", gates=[TESTS_GATE], approvals=SECURITY)
    web = scenario.version("web", "2.0")
    add_evidence(web, kind="junit", stream=BytesIO(junit()), by=factories.person("priya"))
    request = scenario.complete_dry_run(scenario.submit(web, worker).number)
    assert {row.status for row in request.gate_results.filter(name="tests")} == {
        "pass",
        "not_applicable",
    }
    assert "worker" not in str(request.risks)

    untested = scenario.submit(scenario.version("web", "3.0"), worker)
    policy = Policy.from_document(request.policy_version.document)
    replay = replay_policy(policy, scenario.staging)
    assert untested.state == "blocked"
    assert (replay.total, replay.blocked, replay.freed) == (3, [], [])


@pytest.mark.reasons("awaiting_import")
def test_automatic_request_waits_for_the_first_import(scenario, api):
    start(api, "web")
    target = watch(scenario, api)
    scenario.policy("reviewed", approvals=SECURITY)
    imported = submit_import(scenario, target)
    release = scenario.create_release(scenario.model("fraud", "1"))
    request = open_automatic_request(release, scenario.staging, RequestCause(), reason="Trained.")
    assert f"being imported in {imported.label}" in request.blocking[0]
    approve_and_run(imported)
    reevaluate_project(scenario.project.pk)
    request.refresh_from_db()
    assert request.state == "awaiting_approval"
