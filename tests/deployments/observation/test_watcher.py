"""The watcher records each live state once, and reports it as unknown when it cannot be observed."""

from datetime import timedelta

import pytest
from django.db import OperationalError, connection
from django.utils import timezone

from audit.models import Event
from deployments.models import Snapshot, Watcher
from deployments.observation.display import get_live_states
from deployments.observation.namespace_watch import WatchIntervals
from deployments.observation.objects import get_pod_owner
from deployments.runner.watcher import WatcherProcess, acquire_leadership
from tests import factories
from tests.deployments.scenario import run
from tests.support.api_clients import create_api_client
from tests.support.wait import wait_for

ONE = f"registry.example.com/api@sha256:{'1' * 64}"
OTHER = f"registry.example.com/api@sha256:{'2' * 64}"
QUICK = WatchIntervals(watch=1, resync=60, initial_retry=0.1, max_retry=0.2)


@pytest.fixture
def watcher():
    watcher = WatcherProcess(intervals=QUICK)
    yield watcher
    watcher.stop_watches()


def wait_for_state(watcher, environment, condition):
    """Run the watcher until the recorded live state meets the condition."""

    def poll():
        watcher.run_once()
        state = get_live_states([environment.pk])[environment.pk]
        return state if condition(state) else None

    return wait_for(poll, every=0.05)


def digests(state):
    return {image.digest[-1] for image in state.images}


def test_watcher_records_live_state_and_later_changes(payments, api, watcher):
    api.kubectl_apply("api", ONE)
    state = wait_for_state(watcher, payments.staging, lambda state: digests(state) == {"1"})
    assert [(image.place, image.image) for image in state.images] == [("api/app", ONE)]
    assert state.is_known
    api.kubectl_apply("api", OTHER)
    wait_for_state(watcher, payments.staging, lambda state: digests(state) == {"2"})
    event = Event.objects.filter(type="deployments.seen_running").order_by("-id").first()
    assert event.stream == payments.staging.audit_stream


def test_no_snapshot_is_written_while_images_are_unchanged(payments, api, watcher):
    api.kubectl_apply("api", ONE)
    wait_for_state(watcher, payments.staging, lambda state: digests(state) == {"1"})
    count = Snapshot.objects.count()
    pods = api.running().containers
    api.kubectl_apply("api", ONE, replicas=4)
    wait_for(lambda: len(api.running().containers) > len(pods))
    for _ in range(5):
        watcher.run_once()
    restarted = WatcherProcess(intervals=QUICK, _name=watcher._name)
    wait_for(
        lambda: (
            restarted.run_once()
            or (
                restarted._watched
                and all(watch.last_recorded for watch in restarted._watched.values())
            )
        )
    )
    restarted.stop_watches()
    assert Snapshot.objects.count() == count


def test_state_is_unknown_during_outage_and_recovers(payments, api, watcher):
    api.kubectl_apply("api", ONE)
    wait_for_state(watcher, payments.staging, lambda state: digests(state) == {"1"})
    api.fault("error", status=500, message="etcd has no leader")
    unknown = wait_for_state(watcher, payments.staging, lambda state: not state.is_known)
    assert "etcd has no leader" in unknown.why_not
    assert digests(unknown) == {"1"}
    api.clear_faults()
    wait_for_state(watcher, payments.staging, lambda state: state.is_known)


@pytest.mark.parametrize(
    ("status", "expected"), [(403, "denied Gatehouse access"), (401, "credentials")]
)
def test_lost_access_during_watch_is_reported(payments, api, watcher, status, expected):
    api.kubectl_apply("api", ONE)
    wait_for_state(watcher, payments.staging, lambda state: digests(state) == {"1"})
    api.fault("error", status=status, path="/pods")
    unknown = wait_for_state(watcher, payments.staging, lambda state: not state.is_known)
    assert expected in unknown.why_not


def test_hanging_api_server_makes_state_unknown(payments, api, watcher, settings):
    settings.CARRY_OUT_LEASE_SECONDS = 1
    wait_for_state(watcher, payments.staging, lambda state: state.is_known)
    api.fault("hang")
    unknown = wait_for_state(watcher, payments.staging, lambda state: not state.is_known)
    assert "timed out" in unknown.why_not


def test_watcher_relists_after_history_is_compacted(payments, api, watcher):
    api.kubectl_apply("api", ONE)
    wait_for_state(watcher, payments.staging, lambda state: digests(state) == {"1"})
    api.compact()
    api.kubectl_apply("api", OTHER)
    api.compact()
    wait_for_state(watcher, payments.staging, lambda state: digests(state) == {"2"})


def test_model_is_observed_by_digest(scenario, api, watcher):
    scenario.on_cluster(api.url)
    scenario.bind_model()
    version = scenario.model()
    assert run(scenario.request(version)).state == "succeeded"
    state = wait_for_state(watcher, scenario.staging, lambda state: state.images)
    assert [(image.place, image.digest) for image in state.images] == [
        ("InferenceService fraud", version.digest)
    ]


def test_only_one_watcher_holds_leadership(db):
    assert acquire_leadership("one")
    assert not acquire_leadership("two")
    Watcher.objects.update(lease_until=timezone.now() - timedelta(seconds=1))
    assert acquire_leadership("two")
    assert not acquire_leadership("one")


@pytest.fixture
def two_due_targets(payments, api, watcher):
    """The watcher has observed two environments and recorded neither."""
    payments.on_cluster(api.url, payments.production, namespace="other")
    watcher._sync_targets()
    wait_for(lambda: all(each.watch.cache.read() for each in watcher._watched.values()))
    return [each.target.environment_id for each in watcher._watched.values()]


def test_lease_is_renewed_between_targets(two_due_targets, watcher):
    def expire_lease_in_first_target(execute, sql, *arguments):
        if sql.startswith('INSERT INTO "deployments_snapshot"') and not Snapshot.objects.exists():
            Watcher.objects.update(lease_until=timezone.now())
        return execute(sql, *arguments)

    with connection.execute_wrapper(expire_lease_in_first_target):
        watcher.run_once()

    assert Snapshot.objects.count() == 2
    assert Watcher.objects.get().lease_until > timezone.now()


def test_target_that_cannot_be_recorded_does_not_block_others(two_due_targets, watcher):
    first, second = two_due_targets

    def fail_first_target(execute, sql, params, *arguments):
        if sql.startswith('INSERT INTO "deployments_snapshot"') and params[0] == first:
            raise OperationalError("canceling statement due to lock timeout")
        return execute(sql, params, *arguments)

    for _ in range(2):
        with connection.execute_wrapper(fail_first_target), pytest.raises(OperationalError):
            watcher.run_once()

    assert Snapshot.objects.get().environment_id == second


def test_gap_between_watchers_is_recorded_as_unknown(payments, api, watcher):
    api.kubectl_apply("api", ONE)
    wait_for_state(watcher, payments.staging, lambda state: digests(state) == {"1"})
    ended = timezone.now()
    Watcher.objects.update(lease_until=ended)
    assert acquire_leadership("another")
    gap = Snapshot.objects.first()
    assert (gap.seen_at, gap.is_known) == (ended, False)


def test_state_is_unknown_without_watcher(payments, api, watcher):
    wait_for_state(watcher, payments.staging, lambda state: state.is_known)
    Watcher.objects.update(lease_until=timezone.now())
    state = get_live_states([payments.staging.pk])[payments.staging.pk]
    assert not state.is_known
    assert "watcher is not running" in state.why_not


def pod(name, kind="", owner="", **labels):
    owners = [{"kind": kind, "name": owner, "controller": True}] if kind else []
    return {"metadata": {"name": name, "labels": labels, "ownerReferences": owners}}


@pytest.mark.parametrize(
    ("live", "workload"),
    [
        (pod("a", "ReplicaSet", "api-5d9", **{"pod-template-hash": "5d9"}), ("Deployment", "api")),
        (
            pod("a", "ReplicaSet", "api-5d9", **{"rollouts-pod-template-hash": "5d9"}),
            ("Rollout", "api"),
        ),
        (pod("a", "ReplicaSet", "by-hand"), ("ReplicaSet", "by-hand")),
        (pod("db-0", "StatefulSet", "db"), ("StatefulSet", "db")),
        (pod("a", "Job", "report-29441520"), ("CronJob", "report")),
        (pod("a", "Job", "migrate"), ("Job", "migrate")),
        (pod("alone"), ("Pod", "alone")),
    ],
)
def test_pod_owner_is_top_level_workload(live, workload):
    assert get_pod_owner(live) == workload


def test_snapshots_can_be_queried_by_timestamp(payments):
    vera = create_api_client(factories.person("vera"))
    path = "/api/v1/projects/payments/environments/staging/snapshots/"
    now = timezone.now()
    for hours in (3, 2, 1):
        Snapshot.objects.create(
            environment=payments.staging, images=[], seen_at=now - timedelta(hours=hours)
        )
    assert len(vera.get(path).json()["results"]) == 3
    timestamp = (now - timedelta(minutes=90)).isoformat()
    (snapshot,) = vera.get(path, {"at": timestamp}).json()["results"]
    assert snapshot["at"] == (now - timedelta(hours=2)).isoformat().replace("+00:00", "Z")
    assert vera.get(path, {"at": "yesterday"}).status_code == 400
    assert create_api_client(factories.person("olga")).get(path).status_code == 404
