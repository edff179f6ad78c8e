"""Image faults, injected through the API or by image name, and the resulting pod status."""

import pytest

from devkit.sandbox_cluster import images
from devkit.sandbox_cluster.errors import StatusError
from tests.devkit.sandbox_cluster.support import DIGEST, IMAGE, OTHER, deployment, get_waiting_state


def add_fault(harness, **body):
    return harness.cluster.faults.add(body)


def test_pull_failure_alternates_between_error_and_backoff(harness):
    add_fault(harness, kind="image_pull", digest=DIGEST, message="403 Forbidden")
    harness.apply(deployment())
    reasons = []
    for _ in range(60):
        harness.settle(0.05)
        reason = get_waiting_state(harness.pods[0])["reason"]
        if reason not in reasons[-1:]:
            reasons.append(reason)
    assert reasons[:4] == ["ContainerCreating", "ErrImagePull", "ImagePullBackOff", "ErrImagePull"]
    assert "403 Forbidden" in get_waiting_state(harness.pods[0])["message"]
    assert harness.pods[0]["status"]["phase"] == "Pending"
    assert any("403 Forbidden" in event["message"] for event in harness.events("Failed"))
    assert harness.events("BackOff")


def test_crash_loop_restarts_with_backoff(harness):
    add_fault(harness, kind="crash_loop", repository="registry.example/shop/api", exit_code=137)
    harness.apply(deployment())
    harness.settle(8)
    (status,) = harness.pods[0]["status"]["containerStatuses"]
    assert status["restartCount"] >= 3
    assert status["lastState"]["terminated"]["exitCode"] == 137
    assert status["imageID"] == IMAGE
    assert not status["ready"]
    assert harness.pods[0]["status"]["phase"] == "Running"
    assert any(event["type"] == "Warning" for event in harness.events("BackOff"))


def test_never_ready_container_runs_but_is_unavailable(harness):
    add_fault(harness, kind="never_ready", repository="api")
    harness.apply(deployment())
    harness.settle(2)
    (status,) = harness.pods[0]["status"]["containerStatuses"]
    assert status["state"]["running"]
    assert not status["ready"]
    assert harness.events("Unhealthy")[0]["count"] > 1
    assert harness.condition("Available")["status"] == "False"


ANOTHER = f"registry.example/shop/api@{images.derive_digest(DIGEST)}"


@pytest.mark.parametrize(("kind", "image"), [("wrong_digest", ANOTHER), ("other_name", IMAGE)])
def test_pod_with_wrong_digest_looks_healthy(harness, kind, image):
    add_fault(harness, kind=kind, digest=DIGEST)
    harness.apply(deployment())
    harness.settle(1)
    (pod,) = harness.pods[:1]
    (status,) = pod["status"]["containerStatuses"]
    assert status["ready"]
    assert status["image"] == pod["spec"]["containers"][0]["image"] == image
    assert status["imageID"] == ANOTHER


def test_short_lived_container_becomes_available_then_restarts(harness):
    add_fault(harness, kind="short_lived", digest=DIGEST, delay=5)
    harness.apply(deployment())
    harness.settle(1)
    assert harness.deployment()["status"]["availableReplicas"]
    harness.settle(6)
    (status,) = harness.pods[0]["status"]["containerStatuses"]
    assert status["restartCount"]


@pytest.mark.parametrize("kind", ["image_pull", "crash_loop", "never_ready"])
def test_pod_recovers_when_fault_is_removed(harness, kind):
    fault = add_fault(harness, kind=kind, digest=DIGEST)
    harness.apply(deployment())
    harness.settle(2)
    assert "availableReplicas" not in harness.deployment()["status"]
    assert harness.cluster.faults.remove(fault.id)
    harness.settle(30)
    assert harness.deployment()["status"]["availableReplicas"] == 1


@pytest.mark.parametrize(
    ("name", "reasons"),
    [
        ("broken-image", {"ErrImagePull", "ImagePullBackOff"}),
        ("broken-image-of-tuesday", {"ErrImagePull", "ImagePullBackOff"}),
        ("broken-crash", {"CrashLoopBackOff", None}),
        ("broken-anything", {"CrashLoopBackOff", None}),
        ("broken-ready", {None}),
    ],
)
def test_image_name_selects_fault(harness, name, reasons):
    harness.apply(deployment(image=f"registry.example/shop/{name}@{OTHER}"))
    harness.settle(3)
    assert get_waiting_state(harness.pods[0]).get("reason") in reasons
    assert "availableReplicas" not in harness.deployment()["status"]


def test_only_last_repository_segment_selects_fault(harness):
    harness.apply(deployment(image=f"registry.example/broken-image/api@{OTHER}"))
    harness.settle(1)
    assert harness.deployment()["status"]["availableReplicas"] == 1


def test_injected_fault_takes_precedence_over_image_name(harness):
    add_fault(harness, kind="crash_loop", repository="broken-image")
    harness.apply(deployment(image="broken-image:1"))
    harness.settle(3)
    assert harness.pods[0]["status"]["containerStatuses"][0]["restartCount"]


@pytest.mark.parametrize("image", ["shop/API:1", "a b", "api@sha256:short", "api:", "-x:1"])
def test_malformed_reference_is_invalid_image_name(harness, image):
    harness.apply(deployment(image=image))
    harness.settle(1)
    assert get_waiting_state(harness.pods[0])["reason"] == "InvalidImageName"


@pytest.mark.parametrize(
    "body",
    [
        None,
        [],
        {"kind": "nonsense"},
        {"kind": "image_pull"},
        {"kind": "image_pull", "digest": 7},
        {"kind": "slow", "delay": -1},
        {"kind": "slow", "delay": True},
        {"kind": "hang", "until": "tomorrow"},
    ],
)
def test_invalid_fault_is_rejected(harness, body):
    with pytest.raises(StatusError) as error:
        harness.cluster.faults.add(body)
    assert error.value.code == 400


def test_image_references_are_parsed():
    image = images.parse_image_reference("registry.example:5000/shop/api:v1")
    assert (image.repository, image.valid) == ("registry.example:5000/shop/api", True)
    assert image.id == f"registry.example:5000/shop/api@{image.digest}"
    assert images.parse_image_reference("registry.example:5000/shop/api").digest != image.digest
    both = images.parse_image_reference(f"shop/api:v1@{DIGEST}")
    assert (both.repository, both.digest) == ("shop/api", DIGEST)
