"""Any input yields an object or a Status error, and the controllers keep running."""

import copy
import json

import pytest

from devkit.sandbox_cluster import resources, verbs
from devkit.sandbox_cluster.errors import StatusError
from devkit.sandbox_cluster.requests import RequestTarget, WriteOptions, read_body, read_options
from tests.devkit.sandbox_cluster.support import deployment

INVALID_VALUES = [None, True, 1, -1, 1.5, "", "x", "ß" * 300, [], [1], [None], [[]], {}, {"a": 1}]
FULL = deployment(minReadySeconds=0, strategy={"type": "RollingUpdate", "rollingUpdate": {}})
FULL["metadata"] |= {
    "labels": {"a": "b"},
    "annotations": {"a": "b"},
    "finalizers": ["x.y/z"],
    "ownerReferences": [{"uid": "u", "name": "n", "kind": "K", "apiVersion": "v1"}],
}
FULL["spec"]["selector"]["matchExpressions"] = [{"key": "app", "operator": "In", "values": ["api"]}]
FULL["spec"]["template"]["spec"] |= {
    "initContainers": [{"name": "init", "image": "i:1"}],
    "volumes": [{"name": "v", "emptyDir": {}}],
    "nodeSelector": {"a": "b"},
    "terminationGracePeriodSeconds": 0,
}
FULL["spec"]["template"]["spec"]["containers"][0] |= {
    "ports": [{"containerPort": 80, "protocol": "TCP"}],
    "env": [{"name": "A", "value": "1"}],
    "args": ["x"],
    "resources": {"limits": {"cpu": "1"}},
    "volumeMounts": [{"name": "v", "mountPath": "/v"}],
}


def get_children(value):
    if isinstance(value, dict):
        return value.items()
    return enumerate(value) if isinstance(value, list) else []


def iter_paths(value, path=()):
    if path:
        yield path
    for name, child in get_children(value):
        yield from iter_paths(child, (*path, name))


def put(body, path, value):
    for name in path[:-1]:
        body = body[name]
    body[path[-1]] = value


PATHS = [path for path in iter_paths(FULL) if path[0] not in {"apiVersion", "kind"}]


@pytest.mark.parametrize("path", PATHS, ids=lambda path: ".".join(map(str, path)))
def test_no_invalid_field_value_causes_internal_error(harness, path):
    target = RequestTarget(resources.DEPLOYMENT, "default", "api")
    for value in INVALID_VALUES:
        body = copy.deepcopy(FULL)
        put(body, path, value)
        for write in (send_create, send_apply, send_merge):
            assert is_handled(write, harness.store, target, copy.deepcopy(body))
            harness.settle(0.1)
    assert harness.controllers._failed_revisions == {}


def is_handled(write, store, target, body):
    """Return whether the write succeeds or fails with a proper Status error."""
    try:
        return write(store, target, body)
    except StatusError as error:
        json.dumps(error.as_json())
        return error.code in {400, 404, 409, 422} or "typed patch" in error.message


def send_create(store, target, body):
    body = read_body(RequestTarget(target.resource, target.namespace), json.dumps(body).encode())
    return verbs.create(
        store, RequestTarget(target.resource, "default"), body, WriteOptions("fuzz")
    )


def send_apply(store, target, body):
    body = read_body(target, json.dumps(body).encode(), apply=True)
    return verbs.patch(store, target, verbs.APPLY_PATCH, body, WriteOptions("fuzz", force=True))


def send_merge(store, target, body):
    return verbs.patch(store, target, verbs.STRATEGIC_PATCH, body, WriteOptions("fuzz"))


@pytest.mark.parametrize(
    "raw", [b"", b"{", b"[]", b"7", b"null", b'"x"', b"\xff\xfe", b'{"metadata": 7}']
)
def test_body_must_be_json_object(raw):
    with pytest.raises(StatusError) as error:
        read_body(RequestTarget(resources.DEPLOYMENT, "default"), raw)
    assert error.value.code == 400


@pytest.mark.parametrize(
    ("body", "message"),
    [
        (
            {"apiVersion": "apps/v2", "kind": "Deployment"},
            "does not match the expected API version",
        ),
        ({"apiVersion": "apps/v1", "kind": "Pod"}, "cannot be handled as a Deployment"),
        ({"metadata": {"namespace": "other"}}, "namespace of the provided object does not match"),
        ({"metadata": {"name": "other"}}, "does not match the name on the URL"),
    ],
)
def test_body_must_match_url(body, message):
    with pytest.raises(StatusError, match=message):
        read_body(RequestTarget(resources.DEPLOYMENT, "default", "api"), json.dumps(body).encode())


@pytest.mark.parametrize(
    ("query", "apply", "field"),
    [
        ({"dryRun": "Some"}, False, "dryRun"),
        ({"fieldManager": "x" * 129}, False, "fieldManager"),
        ({"fieldManager": "a\nb"}, False, "fieldManager"),
        ({}, True, "fieldManager"),
        ({"force": "true"}, False, "force"),
    ],
)
def test_write_options_are_validated(query, apply, field):
    with pytest.raises(StatusError) as error:
        read_options(query, "agent/1", apply=apply)
    assert error.value.code == 422
    assert error.value.details["causes"][0]["field"] == field


def test_field_manager_defaults_to_user_agent():
    assert read_options({}, "kubectl/v1.34 (linux)").manager == "kubectl"
