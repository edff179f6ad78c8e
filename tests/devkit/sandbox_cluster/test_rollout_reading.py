"""Rollout status for cases that the sandbox lacks: quotas, full nodes and other runtimes."""

from datetime import UTC, datetime, timedelta

import pytest

from deployments.clients import cluster_objects, rollouts
from deployments.clients.cluster import PodProblem, RolloutPhase
from tests.devkit.sandbox_cluster.support import DIGEST, OTHER, deployment
from tests.support.cluster import get_container_digests

NOW = datetime(2030, 1, 1, tzinfo=UTC)


def live(conditions=(), **status):
    body = deployment(replicas=2)
    body["metadata"]["generation"] = 2
    body["status"] = {"observedGeneration": 2, "conditions": list(conditions), **status}
    return body


def evaluate(body, *problems):
    result = rollouts.get_deployment_status(body)
    return rollouts.evaluate_pod_problems(
        result, body, problems, at=NOW, patience=timedelta(seconds=60)
    )


@pytest.mark.parametrize(
    ("status", "reason"),
    [
        ({"observedGeneration": 1}, "Waiting for the cluster to observe"),
        ({"updatedReplicas": 1, "replicas": 2}, "1 of 2 pods are updated"),
        ({"updatedReplicas": 2, "replicas": 3}, "1 old pods are pending termination"),
        ({"updatedReplicas": 2, "replicas": 2, "availableReplicas": 1}, "1 of 2 new pods"),
    ],
)
def test_progress_has_reason(status, reason):
    result = rollouts.get_deployment_status(live(**status))
    assert result.phase is RolloutPhase.PROGRESSING
    assert reason in result.reason


def test_exceeded_quota_is_reported():
    condition = {"type": "ReplicaFailure", "status": "True", "message": "exceeded quota: pods"}
    result = evaluate(live([condition]))
    assert result.phase is RolloutPhase.PROGRESSING
    assert "exceeded quota: pods" in result.reason


def test_unschedulable_pod_is_reported():
    pod = {
        "metadata": {"name": "api-1", "creationTimestamp": "2029-12-31T00:00:00Z"},
        "status": {
            "conditions": [
                {
                    "type": "PodScheduled",
                    "status": "False",
                    "reason": "Unschedulable",
                    "message": "0/3 nodes are available: 3 Insufficient memory",
                }
            ]
        },
    }
    (problem,) = rollouts.get_pod_problems([pod])
    result = evaluate(live(), problem)
    assert result.phase is RolloutPhase.PROGRESSING
    assert "cannot be scheduled: 0/3 nodes are available" in result.reason


def test_deadline_without_pod_problem_reports_cluster_message():
    condition = {
        "type": "Progressing",
        "status": "False",
        "reason": "ProgressDeadlineExceeded",
        "message": "ReplicaSet has timed out progressing.",
    }
    result = evaluate(live([condition]))
    assert result.failed
    assert "timed out progressing" in result.reason


def test_pod_problem_fails_only_after_grace_period():
    young = PodProblem("p", "c", "ImagePullBackOff", "m", since=NOW - timedelta(seconds=59))
    old = PodProblem("p", "c", "ImagePullBackOff", "m", since=NOW - timedelta(seconds=60))
    assert not evaluate(live(), young).failed
    assert evaluate(live(), old).failed
    assert not evaluate(live(), PodProblem("p", "c", "Unknown", "m", since=old.since)).failed


def test_terminated_container_is_a_problem():
    container = {
        "name": "c",
        "ready": False,
        "restartCount": 2,
        "state": {"terminated": {"exitCode": 137, "reason": "OOMKilled"}},
    }
    pod = {"metadata": {"name": "p"}, "status": {"containerStatuses": [container]}}
    (problem,) = rollouts.get_pod_problems([pod])
    messages = rollouts.format_pod_problem(problem)
    assert messages == (
        "Container c of pod p is not running: OOMKilled, exit code 137, restarted 2 times."
    )
    pod["metadata"]["deletionTimestamp"] = "2029-12-31T00:00:00Z"
    assert rollouts.get_pod_problems([pod]) == ()


@pytest.mark.parametrize(
    ("image_id", "digest"),
    [
        (f"registry.example/api@{DIGEST}", DIGEST),
        (f"docker-pullable://registry.example/api@{OTHER}", OTHER),
        (DIGEST, None),
        ("docker://" + DIGEST, None),
        ("", None),
        ("registry.example/api:v1", None),
    ],
)
def test_only_repository_digests_are_parsed(image_id, digest):
    assert cluster_objects.parse_image_digest(image_id) == digest


def test_label_selector_is_formatted():
    body = {
        "spec": {
            "selector": {
                "matchLabels": {"a": "b"},
                "matchExpressions": [
                    {"key": "c", "operator": "In", "values": ["d", "e"]},
                    {"key": "f", "operator": "NotIn", "values": ["g"]},
                    {"key": "h", "operator": "Exists"},
                    {"key": "i", "operator": "DoesNotExist"},
                ],
            }
        }
    }
    assert cluster_objects.format_label_selector(body) == "a=b,c in (d,e),f notin (g),h,!i"


def test_running_digests_are_split_into_new_and_old():
    pods = [
        {
            "metadata": {"name": name, "uid": name},
            "spec": {"containers": [{"name": "c", "image": "i"}]},
            "status": {"phase": phase, "containerStatuses": [{"name": "c", "imageID": image_id}]},
        }
        for name, phase, image_id in (
            ("new", "Running", f"i@{DIGEST}"),
            ("old", "Running", f"i@{OTHER}"),
            ("waits", "Pending", ""),
            ("ended", "Succeeded", f"i@{OTHER}"),
        )
    ]
    result = cluster_objects.parse_running_digests(None, pods, pods[:1])
    assert [item.pod for item in result.new] == ["new"]
    assert [item.pod for item in result.old] == ["old", "waits"]
    assert get_container_digests(result, "c") == {DIGEST, OTHER, None}


def test_warnings_are_filtered_deduplicated_and_newest_first():
    def event(uid, message, at, **fields):
        return {
            "metadata": {"creationTimestamp": "2020-01-01T00:00:00Z"},
            "involvedObject": {"uid": uid},
            "reason": "Failed",
            "message": message,
            **({"lastTimestamp": at} if at else {}),
            **fields,
        }

    events = [
        event("ours", "first", "2029-01-01T00:00:00Z"),
        event("ours", "again", "2029-01-03T00:00:00Z"),
        event("ours", "again", "2029-01-02T00:00:00Z"),
        event("ours", "newest", None, eventTime="2029-02-01T00:00:00.000000Z"),
        event("ours", "oldest", None),
        event("theirs", "other", "2029-01-04T00:00:00Z"),
    ]
    messages = rollouts.get_warning_events(events, [{"metadata": {"uid": "ours"}}])
    assert messages == ("Failed: newest", "Failed: again", "Failed: first", "Failed: oldest")
