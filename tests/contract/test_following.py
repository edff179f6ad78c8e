"""A namespace is followed by the port's own calls: listed once, then every change as it happens."""

import threading

import pytest

from deployments.clients.cluster import ClusterAccessDenied
from deployments.clients.watching import POD, WatchExpired
from deployments.observation.objects import parse_pod, parse_workload
from tests.contract.support import AFTER, changed, deployment, eventually


def name_of(live):
    return live["metadata"]["name"]


def test_what_is_listed_and_what_is_told_later_is_everything(contract, cluster, namespace):
    contract.deployments.create(body=deployment("before", replicas=0), namespace=namespace)
    listed, since = cluster.listed("Deployment", namespace, name_of)
    assert listed == ["before"]
    contract.deployments.create(body=deployment("after", replicas=0), namespace=namespace)
    contract.deployments.delete(name="before", namespace=namespace)
    specified = list(cluster.changes("Deployment", namespace, since, seconds=2))
    seen = [(name_of(each.live), each.is_deleted) for each in specified if each.live]
    assert seen.index(("after", False)) < seen.index(("before", True))
    assert int(specified[-1].revision) > int(since)


def test_a_change_is_told_at_once_and_says_who_made_it(contract, cluster, namespace):
    body = deployment("api")
    contract.deployments.create(body=body, namespace=namespace, field_manager="helm")
    _, since = cluster.listed("Deployment", namespace, name_of)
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
    for change in cluster.changes("Deployment", namespace, since, seconds=10):
        (specified,) = (
            parse_workload("Deployment", change.live).specified if change.live else (None,)
        )
        if specified and specified.image == AFTER:
            break
    assert specified.by == "kubectl-set"


def test_a_pod_says_whose_it_is_and_what_it_runs(contract, cluster, namespace):
    contract.deployments.create(body=changed(deployment("api")), namespace=namespace)

    def images():
        pods, _ = cluster.listed(POD, namespace, parse_pod)
        return [image for pod in pods for image in pod.images if image.digest]

    (image,) = eventually(images)
    assert (image.place, image.image.rpartition("@")[2]) == ("api/main", image.digest)


def test_what_is_too_old_is_forgotten(contract, cluster, namespace):
    contract.forget()
    with pytest.raises(WatchExpired):
        list(cluster.changes("Rollout", namespace, "1", seconds=1))


def test_a_watch_that_may_not_be_is_refused(contract, cluster, namespace):
    if contract.is_real:
        pytest.skip("needs another account there")
    fault = {"kind": "error", "status": 403, "requests": 1, "path": f"{namespace}/pods"}
    request = contract.api.param_serialize(
        "POST", "/sandbox/v1/faults", header_params={"Content-Type": "application/json"}, body=fault
    )
    contract.api.call_api(*request, _request_timeout=(3, 5)).read()
    with pytest.raises(ClusterAccessDenied):
        list(cluster.changes(POD, namespace, "1", seconds=1))
