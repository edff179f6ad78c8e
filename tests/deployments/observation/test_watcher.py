"""What really runs is seen, written down once, and called unknown when nobody can see it."""

from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from deployments.models import Snapshot, Watcher
from deployments.observation.display import get_live_states
from deployments.observation.namespace_watch import WatchIntervals
from deployments.observation.objects import get_pod_owner
from deployments.runner.watcher import WatcherProcess, acquire_leadership
from tests import factories
from tests.deployments.scenario import run
from tests.support.api_clients import client_of
from tests.support.wait import wait_for

ONE = f"registry.example.com/api@sha256:{'1' * 64}"
OTHER = f"registry.example.com/api@sha256:{'2' * 64}"
QUICK = WatchIntervals(watch=1, resync=60, initial_retry=0.1, max_retry=0.2)


@pytest.fixture
def watcher():
    watcher = WatcherProcess(intervals=QUICK)
    yield watcher
    watcher.stop_watches()


def seen_when(watcher, environment, condition):
    """Let the watcher go round until what it wrote down fits."""

    def look():
        watcher.run_once()
        seen = get_live_states([environment.pk])[environment.pk]
        return seen if condition(seen) else None

    return wait_for(look, every=0.05)


def digests(seen):
    return {each.digest[-1] for each in seen.images}


def test_what_runs_is_seen_and_a_change_by_hand_with_it(payments, api, watcher):
    api.by_kubectl("api", ONE)
    seen = seen_when(watcher, payments.staging, lambda seen: digests(seen) == {"1"})
    assert [(each.place, each.image) for each in seen.images] == [("api/app", ONE)]
    assert seen.is_known
    api.by_kubectl("api", OTHER)
    seen_when(watcher, payments.staging, lambda seen: digests(seen) == {"2"})
    told = Event.objects.filter(type="deployments.seen_running").order_by("-id").first()
    assert told.stream == payments.staging.audit_stream


def test_nothing_is_written_while_nothing_changes(payments, api, watcher):
    api.by_kubectl("api", ONE)
    seen_when(watcher, payments.staging, lambda seen: digests(seen) == {"1"})
    count = Snapshot.objects.count()
    pods = api.running().containers
    api.by_kubectl("api", ONE, replicas=4)
    wait_for(lambda: len(api.running().containers) > len(pods))
    for _ in range(5):
        watcher.run_once()
    again = WatcherProcess(intervals=QUICK, _name=watcher._name)
    wait_for(
        lambda: (
            again.run_once()
            or (again._watched and all(each.last_recorded for each in again._watched.values()))
        )
    )
    again.stop_watches()
    assert Snapshot.objects.count() == count


def test_a_cluster_that_is_away_is_unknown_and_seen_again_when_it_is_back(payments, api, watcher):
    api.by_kubectl("api", ONE)
    seen_when(watcher, payments.staging, lambda seen: digests(seen) == {"1"})
    api.fault("error", status=500, message="etcd has no leader")
    lost = seen_when(watcher, payments.staging, lambda seen: not seen.is_known)
    assert "etcd has no leader" in lost.why_not
    assert digests(lost) == {"1"}
    api.lift()
    seen_when(watcher, payments.staging, lambda seen: seen.is_known)


@pytest.mark.parametrize(("status", "word"), [(403, "does not allow"), (401, "credentials")])
def test_rights_that_end_in_mid_watch_are_told(payments, api, watcher, status, word):
    api.by_kubectl("api", ONE)
    seen_when(watcher, payments.staging, lambda seen: digests(seen) == {"1"})
    api.fault("error", status=status, path="/pods")
    lost = seen_when(watcher, payments.staging, lambda seen: not seen.is_known)
    assert word in lost.why_not


def test_an_api_server_that_hangs_is_unknown(payments, api, watcher, settings):
    settings.CARRY_OUT_LEASE_SECONDS = 1
    seen_when(watcher, payments.staging, lambda seen: seen.is_known)
    api.fault("hang")
    lost = seen_when(watcher, payments.staging, lambda seen: not seen.is_known)
    assert "did not answer" in lost.why_not


def test_a_forgotten_history_is_listed_anew(payments, api, watcher):
    api.by_kubectl("api", ONE)
    seen_when(watcher, payments.staging, lambda seen: digests(seen) == {"1"})
    api.forget()
    api.by_kubectl("api", OTHER)
    api.forget()
    seen_when(watcher, payments.staging, lambda seen: digests(seen) == {"2"})


def test_a_model_is_seen_by_its_digest(ground, api, watcher):
    ground.on_cluster(api.url)
    ground.bind_model()
    version = ground.model()
    assert run(ground.request(version)).state == "succeeded"
    seen = seen_when(watcher, ground.staging, lambda seen: seen.images)
    assert [(each.place, each.digest) for each in seen.images] == [
        ("InferenceService fraud", version.digest)
    ]


def test_one_watches_and_the_others_stand_by(db):
    assert acquire_leadership("one")
    assert not acquire_leadership("two")
    Watcher.objects.update(lease_until=timezone.now() - timedelta(seconds=1))
    assert acquire_leadership("two")
    assert not acquire_leadership("one")


def test_the_time_in_which_nobody_watched_is_unknown(payments, api, watcher):
    api.by_kubectl("api", ONE)
    seen_when(watcher, payments.staging, lambda seen: digests(seen) == {"1"})
    ended = timezone.now()
    Watcher.objects.update(lease_until=ended)
    assert acquire_leadership("another")
    gap = Snapshot.objects.first()
    assert (gap.seen_at, gap.is_known) == (ended, False)


def test_without_a_watcher_nothing_is_as_approved(payments, api, watcher):
    seen_when(watcher, payments.staging, lambda seen: seen.is_known)
    Watcher.objects.update(lease_until=timezone.now())
    seen = get_live_states([payments.staging.pk])[payments.staging.pk]
    assert not seen.is_known
    assert "watcher does not run" in seen.why_not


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
def test_a_pod_belongs_to_the_workload_that_people_know(live, workload):
    assert get_pod_owner(live) == workload


def test_what_ran_at_a_moment_can_be_asked_for(payments):
    vera = client_of(factories.person("vera"))
    path = "/api/v1/projects/payments/environments/staging/snapshots/"
    now = timezone.now()
    for hours in (3, 2, 1):
        Snapshot.objects.create(
            environment=payments.staging, images=[], seen_at=now - timedelta(hours=hours)
        )
    assert len(vera.get(path).json()["results"]) == 3
    asked = (now - timedelta(minutes=90)).isoformat()
    (then,) = vera.get(path, {"at": asked}).json()["results"]
    assert then["at"] == (now - timedelta(hours=2)).isoformat().replace("+00:00", "Z")
    assert vera.get(path, {"at": "yesterday"}).status_code == 400
    assert client_of(factories.person("olga")).get(path).status_code == 404
