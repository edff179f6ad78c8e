"""The configuration baseline across upgrades, deployments and imports, and what a diff shows."""

from datetime import timedelta

import pytest
from django.utils import timezone

from deployments.clients.configuration import EMPTY_CONFIGURATION, parse_config_map
from deployments.executors.approved_configuration import CONFIGURATION_KEY
from deployments.findings.configuration.attribution import Attribution
from deployments.findings.configuration.changes import FieldChange, find_changes
from deployments.findings.configuration.display import _build_row
from deployments.models import ConfigurationBaseline, Deployment, DeploymentStep
from deployments.observation.display import get_live_states
from deployments.observation.namespace_watch import WatchIntervals
from deployments.runner.watcher import WatcherProcess
from models_registry.models import Finding
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.diff import build_diff_rows
from tests import factories
from tests.deployments.scenario import NAMESPACE, call, run
from tests.deployments.targets.watched import start, submit_import, watch
from tests.support.api_clients import create_api_client
from tests.support.wait import wait_for


@pytest.fixture
def observe(db):
    """Return a function that observes the cluster anew and returns the findings after all grace periods."""
    watcher = WatcherProcess(intervals=WatchIntervals(watch=1))

    def record():
        watcher.run_once()
        return [each for each in watcher._watched.values() if each.last_recorded]

    def observe():
        (watched,) = wait_for(record)
        long_ago = timezone.now() - timedelta(minutes=5)
        watched.pending.since = dict.fromkeys(watched.pending.since, long_ago)
        watched.last_recorded = None
        wait_for(record)
        watcher.stop_watches()
        return list(Finding.objects.unsettled().values_list("kind", "place"))

    return observe


def set_variable(api, value, name="api"):
    url = f"{api.url}/apis/apps/v1/namespaces/{NAMESPACE}/deployments/{name}"
    containers = api.spec(name)["template"]["spec"]["containers"]
    containers[0]["env"] = [{"name": "MODE", "value": value}]
    call(
        "PATCH",
        url,
        params={"fieldManager": "kubectl-set"},
        json={"spec": {"template": {"spec": {"containers": containers}}}},
        headers={"content-type": "application/merge-patch+json"},
    ).raise_for_status()


def get_status(environment):
    return get_live_states([environment.pk])[environment.pk].configuration


def test_earlier_deployment_gets_an_assumed_baseline(payments, api, observe):
    run(payments.request())
    Deployment.objects.update(finished_at=timezone.now() - timedelta(days=3))
    set_variable(api, "before")
    assert observe() == []
    status = get_status(payments.staging)
    assert status.recorded_at
    assert status.change_request is None
    set_variable(api, "after")
    assert observe() == [("configuration_drift", "Deployment api")]

    ConfigurationBaseline.objects.update(content="encrypted with a lost key")
    assert observe() == []
    assert get_status(payments.staging).recorded_at > status.recorded_at


def test_deployed_security_context_is_not_drift(scenario, api, observe):
    scenario.on_cluster(api.url)
    binding = scenario.bind()
    run(scenario.request())
    assert observe() == []
    binding.security_context = {"runAsNonRoot": True}
    binding.save()
    request = scenario.request()
    assert run(request).state == "succeeded"
    assert observe() == []
    assert get_status(scenario.staging).change_request == request.number


def test_import_approves_drift_within_the_selector(scenario, api, observe):
    start(api, "web", labels={"team": "a"})
    start(api, "other", labels={"team": "b"})
    target = watch(scenario, api, selector="team=a")
    assert run(submit_import(scenario, target)).state == "succeeded"
    assert observe() == []
    set_variable(api, "hotfix", "web")
    assert observe() == [("configuration_drift", "Deployment web")]
    wait_for(lambda: not api.running("web").old)
    assert run(submit_import(scenario, target)).state == "succeeded"
    assert observe() == []


def test_change_right_after_an_import_is_drift(scenario, api, observe):
    start(api, "web")
    set_variable(api, "imported", "web")
    wait_for(lambda: not api.running("web").old)
    assert run(submit_import(scenario, watch(scenario, api))).state == "succeeded"
    set_variable(api, "unapproved", "web")
    assert observe() == [("configuration_drift", "Deployment web")]
    assert not DeploymentStep.objects.filter(record__has_key=CONFIGURATION_KEY).exists()
    set_variable(api, "imported", "web")
    assert observe() == []


def test_change_while_an_import_is_open_fails_it(scenario, api):
    start(api, "web")
    request = submit_import(scenario, watch(scenario, api))
    set_variable(api, "unapproved", "web")
    deployment = run(request)
    assert deployment.state == "failed"
    assert "The configuration of Deployment web has changed." in deployment.reason


def test_change_right_after_the_first_deployment_is_drift(payments, api, observe):
    run(payments.request())
    set_variable(api, "unapproved")
    assert observe() == [("configuration_drift", "Deployment api")]


def test_diff_is_hidden_outside_its_project(payments, api, observe, client):
    run(payments.request())
    set_variable(api, "loudly")
    observe()
    pk = Finding.objects.get(kind="configuration_drift").pk
    factories.member("neighbor", factories.project("lending"), "project-admin")
    for username, status in (("priya", 200), ("stranger", 404), ("neighbor", 404)):
        user = factories.person(username)
        client.force_login(user)
        diff = create_api_client(user).get(f"/api/v1/findings/{pk}/diff/")
        for response in (diff, client.get(f"/findings/{pk}/")):
            assert response.status_code == status
            assert ("loudly" in response.text) is (status == 200)


def test_drift_does_not_mark_the_deployed_image_as_changed(payments, api, observe):
    version = payments.version()
    run(payments.request(version))
    set_variable(api, "unapproved")
    assert observe() == [("configuration_drift", "Deployment api")]
    request = payments.submit(version, payments.model())

    rows = build_diff_rows(ChangeRequestDetail.load(request.number, factories.person("priya")))

    [row] = [row for row in rows if row.name == "payments-api"]
    assert (row.change, row.old_detail) == ("unchanged", version.version)
    assert row.note == Finding.objects.get().sentence


@pytest.mark.parametrize(
    ("executor", "by", "minute", "expected"),
    [
        ("helm", "helm", 2, True),
        ("helm", "helm", -5, False),
        ("helm", "helm", 9, False),
        ("helm", "kubectl-client-side-apply", 2, False),
        ("gitops", "kubectl-edit", 2, False),
        ("pipeline", "kubectl-set", 2, True),
        ("kubernetes", "helm", 2, False),
    ],
)
def test_change_is_attributed_by_time_and_manager(executor, by, minute, expected):
    now = timezone.now()
    attribution = Attribution(executor, [(now, now + timedelta(minutes=4))], frozenset())
    change = FieldChange("a", "1", "2", by, (now + timedelta(minutes=minute)).isoformat())
    assert attribution.is_deployed("Deployment api", change) is expected


@pytest.mark.parametrize("mode", ["Standard", "Knative"])
def test_model_scaled_to_zero_is_deployable_and_healthy(scenario, api, observe, mode):
    scenario.on_cluster(api.url)
    scenario.bind_model(replicas=0, serving_mode=mode)
    for _ in range(2):
        deployment = run(scenario.request(scenario.model()))
        assert deployment.state == "succeeded", deployment.reason
        assert api.serves() == set()
        assert observe() == []


@pytest.mark.parametrize(
    ("key", "value", "shown"),
    [
        ("api-key", "hunter2", "(hidden)"),
        ("keyboard", "dvorak", "dvorak"),
        ("database", "postgres://app:hunter2@db/app", "postgres://(hidden)@db/app"),
        ("app.yaml", "user: app\npassword: hunter2", "user: app\npassword: (hidden)"),
        ("args", '["--token","hunter2"]', '["--token","(hidden)"]'),
    ],
    ids=["name", "ordinary", "url", "file", "argument"],
)
def test_credentials_are_hidden(key, value, shown):
    live = parse_config_map({"metadata": {}, "data": {key: value}})
    (change,) = find_changes(EMPTY_CONFIGURATION, live)
    assert _build_row(change, shows_values=True).new == shown
