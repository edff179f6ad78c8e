"""Lists and watches: selectors, pagination, bookmarks and expired resource versions."""

import itertools
import json
import time

import pytest
from kubernetes.client.exceptions import ApiException
from kubernetes.dynamic.exceptions import DynamicApiError

from tests.contract.support import deployment, eventually


@pytest.fixture
def five_deployments(contract, namespace):
    for number in range(5):
        body = deployment(f"d{number}", replicas=0)
        body["metadata"]["labels"] = {
            "app": f"d{number}",
            "parity": "odd" if number % 2 else "even",
        }
        if number == 4:
            body["metadata"]["labels"]["tier"] = "web"
        contract.deployments.create(body=body, namespace=namespace)
    return namespace


def names(contract, namespace, **selectors):
    response = contract.deployments.get(namespace=namespace, **selectors)
    return [item.metadata.name for item in response.items]


@pytest.mark.parametrize(
    ("selector", "found"),
    [
        ("parity=even", ["d0", "d2", "d4"]),
        ("parity==odd", ["d1", "d3"]),
        ("parity!=odd", ["d0", "d2", "d4"]),
        ("parity in (odd, none)", ["d1", "d3"]),
        ("app notin (d0,d1)", ["d2", "d3", "d4"]),
        ("tier", ["d4"]),
        ("!tier,parity=even", ["d0", "d2"]),
        ("tier!=web", ["d0", "d1", "d2", "d3"]),
        ("nothing=x", []),
    ],
)
def test_label_selector_filters_list(contract, five_deployments, selector, found):
    assert names(contract, five_deployments, label_selector=selector) == found


def test_field_selector_filters_list(contract, five_deployments):
    assert names(contract, five_deployments, field_selector="metadata.name=d3") == ["d3"]
    assert names(contract, five_deployments, field_selector="metadata.name!=d3") == [
        "d0",
        "d1",
        "d2",
        "d4",
    ]
    selector = f"metadata.namespace={five_deployments}"
    everywhere = contract.deployments.get(field_selector=selector)
    assert len(everywhere.items) == 5


@pytest.mark.parametrize(
    "selectors",
    [
        {"label_selector": "a=b=c"},
        {"label_selector": "a in b"},
        {"field_selector": "spec.replicas=1"},
    ],
)
def test_invalid_selector_is_rejected(contract, five_deployments, selectors):
    with pytest.raises(DynamicApiError) as error:
        names(contract, five_deployments, **selectors)
    assert error.value.status == 400
    assert json.loads(error.value.body)["reason"] == "BadRequest"


def test_pages_come_from_one_consistent_snapshot(contract, five_deployments):
    first = contract.deployments.get(namespace=five_deployments, limit=2)
    assert [item.metadata.name for item in first.items] == ["d0", "d1"]
    assert first.metadata.remainingItemCount == 3
    contract.deployments.delete(name="d3", namespace=five_deployments)
    contract.deployments.create(body=deployment("d2b", replicas=0), namespace=five_deployments)

    token = first.metadata["continue"]
    second = contract.deployments.get(namespace=five_deployments, limit=2, _continue=token)
    rest = contract.deployments.get(
        namespace=five_deployments, limit=2, _continue=second.metadata["continue"]
    )
    paged = [item.metadata.name for item in itertools.chain(second.items, rest.items)]
    assert paged == ["d2", "d3", "d4"]
    assert "continue" not in rest.metadata.to_dict()
    assert second.metadata.resourceVersion == first.metadata.resourceVersion


def test_invalid_continue_token_is_rejected(contract, five_deployments):
    with pytest.raises(DynamicApiError) as error:
        contract.deployments.get(namespace=five_deployments, limit=2, _continue="broken")
    assert error.value.status == 400


def collect_events(contract, namespace, since, seconds=1, **selectors):
    """Return (type, name) for each event that a watch delivers within `seconds`."""
    stream = contract.deployments.watch(
        namespace=namespace, resource_version=since, timeout=seconds, **selectors
    )
    return [(event["type"], event["object"].metadata.name) for event in stream]


def test_watch_delivers_events_after_resource_version(contract, namespace):
    since = contract.deployments.get(namespace=namespace).metadata.resourceVersion
    contract.deployments.create(body=deployment("one", replicas=0), namespace=namespace)
    contract.deployments.delete(name="one", namespace=namespace)
    events = collect_events(contract, namespace, since)
    assert events[0] == ("ADDED", "one")
    assert events[-1] == ("DELETED", "one")
    assert {kind for kind, _ in events[1:-1]} <= {"MODIFIED"}


def test_watch_without_resource_version_starts_with_existing_objects(contract, five_deployments):
    events = collect_events(
        contract, five_deployments, None, label_selector="parity=odd", seconds=1
    )
    assert ("ADDED", "d1") in events
    assert ("ADDED", "d3") in events
    assert ("ADDED", "d2") not in events


def test_object_that_stops_matching_selector_is_reported_deleted(contract, five_deployments):
    since = contract.deployments.get(namespace=five_deployments).metadata.resourceVersion
    for labels in ({"tier": "web"}, {"tier": None}):
        contract.deployments.patch(
            name="d0",
            namespace=five_deployments,
            body={"metadata": {"labels": labels}},
            content_type="application/merge-patch+json",
        )
    events = collect_events(contract, five_deployments, since, label_selector="tier=web")
    event_types = [kind for kind, name in events if name == "d0"]
    assert (event_types[0], event_types[-1]) == ("ADDED", "DELETED")


def test_watch_ends_after_timeout(contract, namespace):
    started = time.monotonic()
    since = contract.deployments.get(namespace=namespace).metadata.resourceVersion
    assert collect_events(contract, namespace, since, seconds=1) == []
    assert time.monotonic() - started > 0.8


def raw_watch(contract, path, **query):
    """Return the status code and the raw events of a watch."""
    query = [("watch", "true"), *((name, str(value)) for name, value in query.items())]
    request = contract.api.param_serialize(
        "GET", path, query_params=query, auth_settings=["BearerToken"]
    )
    response = contract.api.call_api(*request, _request_timeout=(3, 15))
    return response.status, [json.loads(line) for line in response.read().splitlines()]


def test_bookmarks_contain_only_resource_version(contract, five_deployments):
    path = f"/apis/apps/v1/namespaces/{five_deployments}/deployments"
    since = contract.deployments.get(namespace=five_deployments).metadata.resourceVersion
    contract.kind("Namespace").patch(
        name=five_deployments,
        body={"metadata": {"annotations": {"touched": "yes"}}},
        content_type="application/merge-patch+json",
    )
    status, events = raw_watch(
        contract, path, resourceVersion=since, allowWatchBookmarks="true", timeoutSeconds=3
    )
    assert status == 200
    bookmarks = [event for event in events if event["type"] == "BOOKMARK"]
    assert bookmarks
    for event in bookmarks:
        assert event["object"]["kind"] == "Deployment"
        assert int(event["object"]["metadata"]["resourceVersion"]) >= int(since)
        assert (
            not event["object"]
            .get("spec", {})
            .get("template", {})
            .get("spec", {})
            .get("containers")
        )


def test_expired_resource_version_returns_410(contract, namespace):
    path = f"/apis/argoproj.io/v1alpha1/namespaces/{namespace}/rollouts"
    contract.compact()
    status, events = raw_watch(contract, path, resourceVersion=1, timeoutSeconds=1)
    assert status in {200, 410}
    error = events[-1]["object"] if status == 200 else events[-1]
    assert error["kind"] == "Status"
    assert error["code"] == 410
    assert error["reason"] in {"Expired", "Gone"}


def test_official_client_raises_410_for_expired_watch(contract, namespace):
    contract.compact()
    with pytest.raises(ApiException) as error:
        list(
            contract.kind("Rollout", "argoproj.io/v1alpha1").watch(resource_version="1", timeout=1)
        )
    assert error.value.status == 410


def test_future_resource_version_times_out(contract, namespace):
    with pytest.raises(DynamicApiError) as error:
        contract.deployments.get(namespace=namespace, resource_version="999999999999")
    status = json.loads(error.value.body)
    assert status["code"] == 504
    assert "Too large resource version" in status["message"]


def test_events_can_be_selected_by_involved_object(contract, namespace):
    contract.deployments.create(body=deployment("api"), namespace=namespace)
    events = contract.kind("Event")
    selector = "involvedObject.kind=Deployment,involvedObject.name=api,reason=ScalingReplicaSet"
    (event,) = eventually(lambda: events.get(namespace=namespace, field_selector=selector).items)
    assert event.type == "Normal"
    assert event.message.startswith("Scaled up replica set api-")
