"""The guarantees for a Helm target. The state machine in tests/guarantees runs without a cluster."""

from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest
from django.db import connection
from django.utils import timezone

from audit.models import Event
from deployments.actions.claim import claim_deployment
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.runner.deploy import run_deployment
from releases.actions.add_quarantine import add_quarantine
from releases.actions.create_period import create_calendar_period
from tests import factories
from tests.cluster.helm.scenario import FILES, ONE_APPROVAL, drill
from tests.deployments.scenario import expire_lease, run
from tests.deployments.stop.support import assert_restored_by_executor, stop
from tests.support.oci_registry import get_registry, package_chart, requires_registry, unique_path
from tests.support.wait import wait_for

pytestmark = requires_registry


def test_g1_freeze_after_the_claim_stops_helm(shop, read):
    request = shop.approve(shop.submit())
    expire_lease(claim_deployment(request.number, worker="killed").deployment)
    now = timezone.now()
    period = {
        "starts_at": now,
        "ends_at": now + timedelta(hours=1),
        "projects": [shop.scenario.project],
    }
    create_calendar_period(
        "freeze", name="Audit", reason="Year end", **period, by=factories.person("priya")
    )

    deployment = run(request)

    assert "no longer allowed" in deployment.reason
    assert not read("secrets,deployments")["items"]


@drill
def test_g1_approval_covers_the_starting_state(shop, greeting):
    shop.scenario.policy("one-approval", approvals=ONE_APPROVAL)
    shop.install()
    request = shop.approve(shop.submit(greeting="approved"))
    shop.install("--set=greeting=hotfix")

    assert run(request) is None
    assert shop.scenario.complete_dry_run(request.number).state == "awaiting_approval"
    assert greeting() == "hotfix"


@drill
@pytest.mark.django_db(transaction=True)
def test_g1_quarantine_stops_helm_during_a_hook(shop, read, greeting):
    shop.install()
    request = shop.approve(shop.submit(greeting="new", hook={"suspend": True}))

    def quarantine():
        try:
            wait_for(lambda: read("jobs")["items"], seconds=90)
            add_quarantine(request.release, reason="It loses data.", by=factories.person("priya"))
        finally:
            connection.close()

    with ThreadPoolExecutor() as pool:
        pool.submit(quarantine)
        deployment = run(request)

    assert "is quarantined" in deployment.reason
    assert (greeting(), shop.statuses()) == ("hello", ["superseded", "failed", "deployed"])


@drill
def test_g7_state_is_unknown_after_a_concurrent_upgrade(shop, greeting):
    request = shop.approve(shop.submit(pod={"schedulingGates": [{"name": "example.com/hold"}]}))
    assert run_deployment(request.number, worker="one")
    shop.install("--set=greeting=hotfix")
    request.deployments.update(try_again_at=None)

    deployment = run(request)

    assert deployment.state == "failed"
    assert "could not be rolled back: Someone else" in deployment.reason
    assert get_deployed_state(shop.scenario.staging.pk).doubts
    assert greeting() == "hotfix"


@drill
def test_g8_errors_do_not_quote_values(shop):
    secret = "correct-horse-battery"
    template = (
        "{{ if lookup `v1` `Namespace` `` .Release.Namespace }}{{ fail .Values.greeting }}{{ end }}"
    )

    deployment = shop.deploy(greeting=secret, extra=template)

    assert "Helm failed" in deployment.reason
    assert secret not in f"{deployment.reason} {list(Event.objects.values_list('body'))}"


def test_g4_approval_free_paths_change_only_the_image(shop):
    scenario = shop.scenario
    factories.person("wanda")  # the author of every version
    shop.deploy()
    chart = shop.release.artifact_versions.get(artifact__kind="chart")
    paths = {"standard": {"largest_jump": "patch"}, "rollback": {"approvals": []}}
    scenario.policy("free", approvals=ONE_APPROVAL, **paths)
    assert run(scenario.request(chart, scenario.version())).state == "succeeded"
    shop.install("--reuse-values", "--set=greeting=hotfix")

    patch = scenario.submit(chart, scenario.version())

    assert patch.state == "awaiting_approval"
    assert "more than its images: ConfigMap/settings:data.greeting" in " ".join(patch.notices)
    assert scenario.submit(release=shop.release, kind="rollback").state == "queued"


@pytest.mark.parametrize(
    ("old", "new", "codes"),
    [
        ("{name: api}", '{name: api, labels: {helm.sh/chart: "shop-{{ .Chart.Version }}"}}', set()),
        (
            "- name: app",
            "- name: app\n        securityContext: {privileged: true}",
            {"side_effect"},
        ),
        ("{name: settings}", "{name: renamed}", {"side_effect", "deleted_objects"}),
    ],
)
def test_g4_standard_change_of_a_chart_is_judged_by_its_diff(shop, old, new, codes):
    scenario = shop.scenario
    factories.person("wanda")  # the author of every version
    shop.deploy()
    scenario.policy("free", approvals=ONE_APPROVAL, standard={"risk_tiers": ["high"]})
    files = FILES | {"templates/app.yaml": FILES["templates/app.yaml"].replace(old, new)}
    pushed = get_registry().push_chart(unique_path("shop"), package_chart("shop", files, "1.0.1"))
    chart = scenario.version("shop-chart", kind="chart", uri=pushed.uri, digest=pushed.digest)

    request = scenario.submit(chart, scenario.version())

    assert {row["code"] for row in request.reasons if row.get("findings")} == codes
    assert request.state == ("awaiting_approval" if codes else "queued")


def test_stop_restores_a_release_whose_pods_never_start(shop, greeting):
    shop.install()
    pod = {"schedulingGates": [{"name": "example.com/hold"}]}
    request = shop.approve(shop.submit(greeting="new", pod=pod))
    assert run_deployment(request.number, worker="one")
    assert greeting() == "new"
    stop(request)
    run(request)
    assert_restored_by_executor(request)
    assert greeting() == "hello"
