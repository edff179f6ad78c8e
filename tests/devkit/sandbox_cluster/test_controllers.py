"""The sandbox controllers, stepped with a simulated clock."""

import asyncio
import copy
from concurrent.futures import ThreadPoolExecutor

import pytest

from devkit.sandbox_cluster import resources
from devkit.sandbox_cluster.controllers import deployments, loop
from devkit.sandbox_cluster.controllers.events import expire_events
from devkit.sandbox_cluster.snapshot import Snapshot
from tests.devkit.sandbox_cluster.support import (
    IMAGE,
    OTHER,
    deployment,
    get_waiting_state,
    is_terminating,
)

NEXT = f"registry.example/shop/api@{OTHER}"


def test_pods_run_after_start_delay(harness):
    harness.apply(deployment(replicas=2))
    harness.settle()
    assert {get_waiting_state(pod)["reason"] for pod in harness.pods} == {"ContainerCreating"}
    assert {pod["status"]["phase"] for pod in harness.pods} == {"Pending"}
    harness.settle(0.4)
    assert {pod["status"]["phase"] for pod in harness.pods} == {"Running"}
    assert harness.deployment()["status"]["availableReplicas"] == 2
    assert harness.condition()["reason"] == "NewReplicaSetAvailable"
    assert harness.condition("Available")["status"] == "True"


def test_image_with_digest_runs_that_digest(harness):
    harness.apply(deployment())
    harness.settle(1)
    (status,) = harness.pods[0]["status"]["containerStatuses"]
    assert status["image"] == IMAGE
    assert status["imageID"] == IMAGE


def test_tag_always_resolves_to_same_digest(harness):
    harness.apply(deployment(image="registry.example/shop/api:v1", replicas=2))
    harness.settle(1)
    ids = {pod["status"]["containerStatuses"][0]["imageID"] for pod in harness.pods}
    (image_id,) = ids
    assert image_id.startswith("registry.example/shop/api@sha256:")


@pytest.mark.parametrize(
    ("surge", "unavailable", "max_pods", "min_available"),
    [(1, 0, 5, 4), (0, 1, 4, 3), ("50%", "25%", 6, 3), (2, 2, 6, 2), ("100%", 0, 8, 4)],
)
def test_rolling_update_respects_surge_and_unavailable_limits(
    harness, surge, unavailable, max_pods, min_available
):
    strategy = {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}
    body = deployment(replicas=4, strategy=strategy)
    harness.apply(body)
    harness.settle(1)
    harness.apply(deployment(image=NEXT, replicas=4, strategy=strategy))
    for _ in range(100):
        harness.settle(0.05)
        status = harness.deployment()["status"]
        assert len(harness.pods) <= max_pods
        assert status.get("availableReplicas", 0) >= min_available
    assert {pod["spec"]["containers"][0]["image"] for pod in harness.pods} == {NEXT}
    assert status["updatedReplicas"] == status["replicas"] == status["availableReplicas"] == 4


def test_recreate_stops_old_pods_first(harness):
    body = deployment(replicas=2, strategy={"type": "Recreate"})
    harness.apply(body)
    harness.settle(1)
    other = deployment(image=NEXT, replicas=2, strategy={"type": "Recreate"})
    harness.apply(other)
    for _ in range(60):
        harness.settle(0.05)
        images = {p["spec"]["containers"][0]["image"] for p in harness.of(resources.POD)}
        assert len(images) <= 1
    assert images == {NEXT}


def test_broken_image_keeps_old_pods_running(harness):
    harness.apply(deployment(replicas=3))
    harness.settle(1)
    harness.apply(deployment(image=f"registry.example/broken-image@{OTHER}", replicas=3))
    harness.settle(20)
    ready = [pod for pod in harness.pods if pod["status"]["containerStatuses"][0]["ready"]]
    assert len(ready) >= 3
    assert {pod["spec"]["containers"][0]["image"] for pod in ready} == {IMAGE}
    assert harness.condition("Available")["status"] == "True"


def test_stalled_rollout_exceeds_progress_deadline(harness):
    """The deadline is measured with the real clock, from the condition's timestamp."""
    harness.apply(deployment(image="registry.example/broken-image:1", progressDeadlineSeconds=300))
    harness.settle(1)
    assert harness.condition()["status"] == "True"
    stored = copy.deepcopy(harness.deployment())
    for item in stored["status"]["conditions"]:
        item["lastUpdateTime"] = "2020-01-01T00:00:00Z"
    harness.store.update(resources.DEPLOYMENT, stored)
    harness.settle()
    assert harness.condition()["reason"] == "ProgressDeadlineExceeded"
    assert harness.condition()["status"] == "False"
    assert "has timed out progressing" in harness.condition()["message"]


def test_rollback_reuses_replica_set_with_new_revision(harness):
    revision = "deployment.kubernetes.io/revision"
    for image in (IMAGE, NEXT, IMAGE):
        harness.apply(deployment(image=image))
        harness.settle(2)
    assert len(harness.replica_sets) == 2
    assert harness.deployment()["metadata"]["annotations"][revision] == "3"
    revisions = {
        item["metadata"]["annotations"][revision]: item["spec"]["replicas"]
        for item in harness.replica_sets
    }
    assert revisions == {"2": 0, "3": 1}


def test_revision_history_is_limited(harness):
    for number in range(5):
        harness.apply(deployment(image=f"shop/api:{number}", revisionHistoryLimit=1))
        harness.settle(2)
    assert len(harness.replica_sets) == 2


def test_scaling_creates_no_revision(harness):
    harness.apply(deployment())
    harness.settle(1)
    harness.apply(deployment(replicas=3))
    harness.settle(1)
    assert len(harness.pods) == 3
    harness.apply(deployment(replicas=0))
    harness.settle(1)
    assert harness.pods == []
    assert len(harness.replica_sets) == 1
    messages = [item["message"] for item in harness.events("ScalingReplicaSet")]
    assert {message.rpartition("from ")[2] for message in messages} == {
        "0 to 1",
        "1 to 3",
        "3 to 0",
    }


def test_paused_deployment_does_not_roll_out(harness):
    harness.apply(deployment())
    harness.settle(1)
    harness.apply(deployment(image=NEXT, paused=True))
    harness.settle(1)
    assert len(harness.replica_sets) == 1
    assert harness.deployment()["status"]["observedGeneration"] == 2
    harness.apply(deployment(image=NEXT, paused=False))
    harness.settle(2)
    assert {pod["spec"]["containers"][0]["image"] for pod in harness.pods} == {NEXT}


def test_deleted_pod_is_replaced(harness):
    harness.apply(deployment())
    harness.settle(1)
    (deleted,) = harness.pods
    harness.store.remove(resources.POD, "default", deleted["metadata"]["name"])
    harness.settle(1)
    (pod,) = harness.pods
    assert pod["metadata"]["name"] != deleted["metadata"]["name"]


def test_dependents_are_deleted_with_owner(harness):
    harness.apply(deployment(replicas=2))
    harness.settle(1)
    harness.store.remove(resources.DEPLOYMENT, "default", "api")
    harness.settle()
    assert harness.replica_sets == []
    assert all(is_terminating(item) for item in harness.of(resources.POD))
    harness.settle(1)
    assert harness.of(resources.POD) == []


def test_init_containers_run_first(harness):
    body = deployment()
    body["spec"]["template"]["spec"]["initContainers"] = [
        {"name": "migrate", "image": "registry.example/broken-image:1"}
    ]
    harness.apply(body)
    harness.settle(3)
    (pod,) = harness.pods
    assert get_waiting_state(pod, "initContainerStatuses")["reason"] in {
        "ErrImagePull",
        "ImagePullBackOff",
    }
    assert get_waiting_state(pod)["reason"] == "ContainerCreating"
    body["spec"]["template"]["spec"]["initContainers"][0]["image"] = IMAGE
    harness.apply(body)
    harness.settle(20)
    (pod,) = harness.pods
    (init,) = pod["status"]["initContainerStatuses"]
    assert init["state"]["terminated"]["exitCode"] == 0
    assert pod["status"]["phase"] == "Running"


def test_repeated_event_increments_count(harness):
    harness.apply(deployment(image="registry.example/broken-image:1"))
    harness.settle(5)
    failed = [item for item in harness.events("Failed") if item["message"] == "Error: ErrImagePull"]
    (event,) = failed
    assert event["count"] > 1
    assert event["type"] == "Warning"


def test_events_expire_after_an_hour(harness):
    harness.apply(deployment())
    harness.settle(1)
    old = copy.deepcopy(harness.events("Started")[0])
    old["lastTimestamp"] = "2020-01-01T00:00:00Z"
    harness.store.update(resources.EVENT, old)
    expire_events(harness.store)
    assert harness.events("Started") == []
    assert harness.events("Scheduled")


def test_controller_error_on_one_object_does_not_affect_others(harness, monkeypatch, caplog):
    real = deployments.reconcile
    others = loop.CONTROLLERS[1:]

    def failing_reconcile(cluster, body):
        if body["metadata"]["name"] == "bad":
            raise ZeroDivisionError
        real(cluster, body)

    monkeypatch.setattr(loop, "CONTROLLERS", ((failing_reconcile, resources.DEPLOYMENT), *others))
    harness.apply(deployment("bad"))
    harness.apply(deployment("good"))
    harness.settle(1)
    assert len(harness.pods) == 1
    assert caplog.text.count("failed to reconcile bad") == 1
    harness.apply(deployment("bad", replicas=2))
    harness.settle(1)
    assert caplog.text.count("failed to reconcile bad") == 2


def test_paused_cluster_does_not_busy_wait(harness):
    harness.apply(deployment())
    harness.settle()
    harness.time += 10
    assert harness.controllers.seconds_until_next_step() == 0
    harness.cluster.paused = True
    assert harness.controllers.seconds_until_next_step() == 1


def test_min_ready_seconds_delay_availability(harness):
    harness.apply(deployment(minReadySeconds=3600))
    harness.settle(2)
    status = harness.deployment()["status"]
    assert status["readyReplicas"] == 1
    assert "availableReplicas" not in status


def test_controllers_yield_to_event_loop_between_steps(harness):
    harness.apply(deployment(replicas=3))

    async def revisions():
        controllers = asyncio.create_task(harness.controllers.run(Snapshot(harness.store, None)))
        history = [harness.store.revision]
        for _ in range(20):
            await asyncio.sleep(0)
            history.append(harness.store.revision)
        controllers.cancel()
        return history

    with ThreadPoolExecutor() as thread:  # Playwright may have a loop running in this one
        assert len(set(thread.submit(asyncio.run, revisions()).result())) > 3
