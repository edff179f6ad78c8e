"""Watching a namespace with the cluster client: one list, then a stream of changes."""

import threading

import pytest

from deployments.clients.cluster import ClusterAccessDenied
from deployments.clients.watching import POD_KIND, WatchExpired
from deployments.observation.objects import parse_pod, parse_workload
from tests.contract.support import AFTER, deployment, eventually, with_spec


def name_of(live):
    return live["metadata"]["name"]


def test_list_and_watch_cover_all_changes(contract, cluster, namespace):
    contract.deployments.create(body=deployment("before", replicas=0), namespace=namespace)
    names, since = cluster.list_objects("Deployment", namespace, name_of)
    assert names == ["before"]
    contract.deployments.create(body=deployment("after", replicas=0), namespace=namespace)
    contract.deployments.delete(name="before", namespace=namespace)
    changes = list(cluster.watch_objects("Deployment", namespace, since, seconds=2))
    events = [(name_of(change.live), change.is_deleted) for change in changes if change.live]
    assert events.index(("after", False)) < events.index(("before", True))
    assert int(changes[-1].revision) > int(since)


def test_change_is_streamed_with_its_field_manager(contract, cluster, namespace):
    body = deployment("api")
    contract.deployments.create(body=body, namespace=namespace, field_manager="helm")
    _, since = cluster.list_objects("Deployment", namespace, name_of)
    image = {"template": {"spec": {"containers": [{"name": "main", "image": AFTER}]}}}
    threading.Timer(
        0.3,
        lambda: contract.deployments.patch(
            name="api",
            namespace=namespace,
            body={"spec": image},
            content_type="application/strategic-merge-patch+json",
            field_manager="kubectl-set",
        ),
    ).start()
    for change in cluster.watch_objects("Deployment", namespace, since, seconds=10):
        (specified,) = (
            parse_workload("Deployment", change.live).specified if change.live else (None,)
        )
        if specified and specified.image == AFTER:
            break
    assert specified.by == "kubectl-set"


def test_pod_reports_owner_and_image(contract, cluster, namespace):
    contract.deployments.create(body=with_spec(deployment("api")), namespace=namespace)

    def images():
        pods, _ = cluster.list_objects(POD_KIND, namespace, parse_pod)
        return [image for pod in pods for image in pod.images if image.digest]

    (image,) = eventually(images)
    assert (image.place, image.image.rpartition("@")[2]) == ("api/main", image.digest)


def test_watch_from_compacted_revision_expires(contract, cluster, namespace):
    contract.compact()
    with pytest.raises(WatchExpired):
        list(cluster.watch_objects("Rollout", namespace, "1", seconds=1))


def test_forbidden_watch_raises_access_denied(contract, cluster, namespace):
    if contract.is_real:
        pytest.skip("needs a second account on a real cluster")
    fault = {"kind": "error", "status": 403, "requests": 1, "path": f"{namespace}/pods"}
    request = contract.api.param_serialize(
        "POST", "/sandbox/v1/faults", header_params={"Content-Type": "application/json"}, body=fault
    )
    contract.api.call_api(*request, _request_timeout=(3, 5)).read()
    with pytest.raises(ClusterAccessDenied):
        list(cluster.watch_objects(POD_KIND, namespace, "1", seconds=1))
