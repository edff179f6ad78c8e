"""The release after a recorded kubectl fix deploys normally."""

import pytest

from deployments.findings.remediation import adopt_live_state
from deployments.live_state.rollback import roll_back
from deployments.manual_fixes.actions.record_manual_fix import record_manual_fix
from deployments.runner.deploy import run_deployment
from models_registry.models import Finding
from releases.models import ChangeRequest
from tests import factories
from tests.assurance.change_report.report import read_rows
from tests.cluster.drift_scenario import WatchedNamespace
from tests.deployments.scenario import run
from tests.deployments.stop.support import stop
from tests.integrations.cli.test_outage import UNDO
from tests.support.wait import wait_for

FIX = factories.digest("fix")


@pytest.fixture
def watched(cached_scenario, real_cluster, namespace, kubectl):
    watched = WatchedNamespace(cached_scenario, real_cluster, namespace, kubectl)
    factories.member("tom", cached_scenario.project, "on-call")
    cached_scenario.bind()
    watched.first = cached_scenario.version()
    watched.deploy(watched.first)
    watched.deploy()
    yield watched
    watched.watcher.stop_watches()


def get_image(watched):
    return watched.get("deployment/api")["spec"]["template"]["spec"]["containers"][0]["image"]


def set_image(watched, *options):
    image = f"app={get_image(watched).partition('@')[0]}@{FIX}"
    watched.kubectl("set", "image", "deployment/api", image, *options)
    watched.kubectl("rollout", "status", "deployment/api", "--timeout=60s")


def record(team):
    return record_manual_fix(team.staging, reason="Checkout failed.", by=team.tom)


@pytest.mark.parametrize("following", ["same digest", "newer", "rollback"])
def test_release_after_a_recorded_fix_deploys_and_ends_the_adoption(watched, following):
    team = watched.scenario
    set_image(watched)
    watched.observe(lambda observation: {row.digest for row in observation.images} == {FIX})
    finding = watched.finding(kind="changed_by_hand")
    assert record(team).finding == finding
    adoption = adopt_live_state(finding, reason="Keep it.", by=factories.admin())

    if following == "rollback":
        version = watched.first
        run(team.complete_dry_run(roll_back(team.staging, reason="Back.", by=team.tom).number))
    else:
        version = team.version(digest=FIX) if following == "same digest" else team.version()
        watched.deploy(version)

    assert get_image(watched).endswith(version.digest)
    watched.watch_until(lambda: not Finding.objects.unsettled().exists())
    assert ChangeRequest.objects.get(pk=adoption.pk).state == "superseded"
    [outside] = [row for row in read_rows() if row.kind == "outside"]
    assert outside.authors[0].username == "tom"
    if following == "same digest":  # kubectl now shares the field
        watched.deploy(later := team.version())
        assert get_image(watched).endswith(later.digest)


def test_fix_stays_recorded_when_the_next_release_is_stopped(watched):
    set_image(watched)
    watched.observe(lambda observation: {row.digest for row in observation.images} == {FIX})
    finding = record(watched.scenario).finding
    watched.kubectl("create", "quota", "full", "--hard=pods=1")
    wait_for(lambda: watched.get("quota/full")["status"].get("used"), seconds=60)
    request = watched.scenario.request()
    assert run_deployment(request.number, worker="one")
    stop(request)
    run(request)

    assert get_image(watched).endswith(FIX)
    findings = watched.observe(
        lambda observation: not any(row.specified[0].by for row in observation.workloads)
    )
    assert findings == [finding]
    watched.kubectl("delete", "quota", "full")
    watched.deploy()
    watched.watch_until(lambda: not Finding.objects.unsettled().exists())


def test_record_unblocks_a_waiting_release_but_covers_no_later_change(watched):
    team = watched.scenario
    watched.kubectl(*UNDO.split()[1:])
    assert get_image(watched).endswith(watched.first.digest)
    request = team.submit()
    assert "If this was a manual fix, record it" in request.dry_run["sentence"]

    record(team)
    assert run(team.complete_dry_run(request.number)).state == "succeeded"

    set_image(watched)
    assert team.submit().state == "blocked"


def test_record_takes_nothing_from_another_tool(watched):
    set_image(watched, "--field-manager=helm")
    record(watched.scenario)
    assert "owned by 'helm'" in watched.scenario.submit().dry_run["sentence"]
