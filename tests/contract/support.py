"""Images, manifests and helpers shared by the contract tests."""

import copy
import json
import os
from dataclasses import dataclass
from functools import partial

import pytest
from kubernetes.dynamic.exceptions import DynamicApiError

from deployments.clients.api_resources import API_RESOURCES
from deployments.clients.cluster import WorkloadKind
from tests.support.wait import wait_for

PAUSE = "registry.k8s.io/pause"
BEFORE = os.environ.get(
    "CONTRACT_IMAGE_BEFORE",
    f"{PAUSE}@sha256:7031c1b283388d2c2e09b57badb803c05ebed362dc88d84b480cc47f72a21097",
)
"""An image that starts and keeps running (pause 3.9)."""
AFTER = os.environ.get(
    "CONTRACT_IMAGE_AFTER",
    f"{PAUSE}@sha256:ee6521f290b2168b6e0935a181d4cff9be1ac3f505666ef0e3c98fae8199917a",
)
"""A second working image (pause 3.10)."""
MISSING = os.environ.get("CONTRACT_IMAGE_MISSING", f"{PAUSE}/broken-image@sha256:{'e' * 64}")
"""An image that no registry has. The sandbox recognizes it by name."""


@dataclass(frozen=True)
class Contract:
    """The official client for the cluster under test, and whether the cluster is real."""

    api: object
    dynamic: object
    is_real: bool

    def kind(self, kind, api_version="v1"):
        return self.dynamic.resources.get(api_version=api_version, kind=kind)

    def compact(self):
        """Compact the sandbox's history.

        A real API server needs no compaction: it has no history for a custom resource from before
        its definition was created.
        """
        if not self.is_real:
            request = self.api.param_serialize("POST", "/sandbox/v1/compact")
            self.api.call_api(*request, _request_timeout=(3, 5)).read()

    @property
    def deployments(self):
        return self.kind("Deployment", "apps/v1")


def deployment(name, image=BEFORE, replicas=1, **spec):
    """Return a small Deployment whose pods terminate immediately."""
    labels = {"app": name}
    pod = {
        "terminationGracePeriodSeconds": 0,
        "containers": [{"name": "main", "image": image}],
    }
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name, "labels": dict(labels)},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": dict(labels)},
            "template": {"metadata": {"labels": dict(labels)}, "spec": pod},
            **spec,
        },
    }


def charted(kind, image=BEFORE):
    """Return a workload as a Helm chart would define it, with container fields besides the image."""
    labels = {"app": "api"}
    container = {"name": "main", "image": image, "env": [{"name": "LOG", "value": "info"}]}
    pod = {"terminationGracePeriodSeconds": 0, "containers": [container]}
    template = {"metadata": {"labels": labels}, "spec": pod}
    spec = {"selector": {"matchLabels": labels}, "template": template}
    if kind is WorkloadKind.CRON_JOB:
        pod["restartPolicy"] = "Never"
        spec = {"schedule": "0 0 1 1 *", "jobTemplate": {"spec": {"template": template}}}
    if kind is WorkloadKind.STATEFUL_SET:
        spec |= {"replicas": 2, "serviceName": "api"}
    return {
        "apiVersion": API_RESOURCES[kind].api_version,
        "kind": kind.value,
        "metadata": {"name": "api"},
        "spec": spec,
    }


def with_spec(body, **spec):
    """Return a copy of a manifest with the given spec fields replaced."""
    manifest = copy.deepcopy(body)
    manifest["spec"].update(spec)
    return manifest


eventually = partial(wait_for, every=0.05)


def expect_rejection(call, **arguments):
    """Make a call that must fail, and return the API server's Status object."""
    with pytest.raises(DynamicApiError) as error:
        call(**arguments)
    status = json.loads(error.value.body)
    assert status["kind"] == "Status"
    assert status["status"] == "Failure"
    assert status["code"] == error.value.status
    return status


def get_field_errors(status):
    return {cause["field"]: cause["message"] for cause in status["details"]["causes"]}
