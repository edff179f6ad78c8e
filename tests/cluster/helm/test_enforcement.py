"""A Helm target together with admission enforcement and the watcher."""

from deployments.actions.import_live_state import import_live_state
from deployments.admission.actions.set_enforcement import set_enforcement
from deployments.admission.downloads import build_download, get_commands
from deployments.admission.models import Enforcement
from deployments.admission.status import get_status
from deployments.admission.worker import check_enforcement
from deployments.observation.namespace_watch import WatchIntervals
from deployments.runner.deploy import run_deployment
from deployments.runner.watcher import WatcherProcess
from deployments.targets.connection_test import run_pending_test
from models_registry.models import Finding
from tests import factories
from tests.cluster.helm.scenario import drill
from tests.support.oci_registry import requires_registry
from tests.support.wait import wait_for

pytestmark = requires_registry


@drill
def test_hook_and_rollback_are_admitted_and_open_no_finding(
    shop, real_cluster, kubectl, read, request
):
    staging = shop.scenario.staging
    watcher = WatcherProcess(intervals=WatchIntervals(watch=1))
    request.addfinalizer(watcher.stop_watches)

    def check():
        row = Enforcement.objects.get()
        check_enforcement(row.pk)
        return Enforcement.objects.get()

    def deploy(change):
        def advance():
            run_deployment(change.number, worker="one")
            check()
            watcher.run_once()
            change.refresh_from_db()
            return change.is_final

        wait_for(advance, seconds=90, every=0.3)
        return change.deployments.get()

    shop.install()
    wait_for(lambda: read("deployment", "api")["status"].get("availableReplicas"))
    run_pending_test(shop.set_target(real_cluster, chart_source=shop.pushed.uri).pk)
    set_enforcement(staging, mode="warn", by=shop.scenario.oskar)
    commands = {name: text.split()[1:] for name, text in get_commands(check()).items()}
    kubectl("apply", "-f-", stdin=build_download(staging).content.decode())
    request.addfinalizer(lambda: kubectl(*commands["remove"]))
    wait_for(lambda: check().allowlist)
    kubectl(*commands["enable"])
    imported = import_live_state(staging, reason="Adopt the shop", by=factories.admin())
    assert deploy(shop.approve(imported)).state == "succeeded"
    set_enforcement(staging, mode="enforce", by=shop.scenario.oskar)
    wait_for(lambda: get_status(check()).state == "enforced")
    chart = imported.release.artifact_versions.get(artifact__kind="chart")

    def ask(**values):
        return shop.approve(
            shop.submit(shop.scenario.create_release(chart, shop.scenario.version()), **values)
        )

    failed = deploy(ask(pod={"nodeSelector": {"no": "node"}}, deadline=1))
    assert "The previous version was restored." in failed.reason
    deployment = deploy(ask(greeting="new", hook={"backoffLimit": 0}))
    assert deployment.state == "succeeded", deployment.reason

    wait_for(
        lambda: watcher.run_once() or all(each.last_recorded for each in watcher._watched.values())
    )
    kubectl("set", "env", "-n", shop.namespace, "deployment/api", "DEBUG=1")
    wait_for(lambda: watcher.run_once() or Finding.objects.exists())
    assert [("DEBUG" in str(finding.__dict__)) for finding in Finding.objects.all()] == [True]

    def create_pod(image):
        return kubectl("run", image, "-n", shop.namespace, f"--image={image}", check=False)

    assert not create_pod("busybox").returncode  # the image of the chart's test
    assert "is not approved" in create_pod("alpine").stderr
