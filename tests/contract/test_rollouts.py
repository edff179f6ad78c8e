"""Rollouts with the cluster client: field ownership, completion and failure reasons."""

import time
from datetime import timedelta

import pytest

from deployments.clients.cluster import (
    ANNOTATION_CHANGE_REQUEST,
    ClusterRejected,
    FieldConflict,
    RolloutPhase,
    Workload,
    WorkloadMissing,
)
from tests.contract.support import AFTER, BEFORE, MISSING, deployment, eventually
from tests.support.cluster import get_container_digests

NO_GRACE_PERIOD = timedelta(0)


@pytest.fixture
def existing(contract, workload, cluster):
    """A rolled-out Deployment that is managed by Helm and replaces one pod at a time."""
    contract.deployments.server_side_apply(
        body=deployment(
            workload.name,
            replicas=2,
            strategy={"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}},
        ),
        name=workload.name,
        namespace=workload.namespace,
        field_manager="helm",
    )
    eventually(lambda: cluster.rollout(workload).done, seconds=120)
    return workload


def take_over(cluster, workload, image=AFTER, **options):
    return cluster.apply(
        workload,
        {"main": image},
        annotations={ANNOTATION_CHANGE_REQUEST: "CR-12"},
        force=True,
        **options,
    )


def wait_for_rollout(cluster, workload, **options):
    """Wait until the rollout ends, as a deployment does."""
    status = cluster.rollout(workload, **options)
    for _ in range(2000):
        if status.phase is not RolloutPhase.PROGRESSING:
            return status
        assert status.reason
        time.sleep(0.1)
        status = cluster.rollout(workload, **options)
    raise AssertionError(status)


def test_missing_workload_is_reported(cluster, workload):
    assert not cluster.current(workload).exists
    with pytest.raises(WorkloadMissing):
        cluster.rollout(workload)
    with pytest.raises(WorkloadMissing):
        cluster.running_digests(workload)
    with pytest.raises(WorkloadMissing, match="no template"):
        cluster.apply(workload, {"main": BEFORE})


def test_current_state_is_read(cluster, existing):
    state = cluster.current(existing)
    assert state.exists
    assert state.images == {"main": BEFORE}
    assert state.replicas == 2
    assert state.generation == state.observed_generation == 1


def test_image_owned_by_another_manager_requires_force(cluster, existing):
    with pytest.raises(ClusterRejected, match="is owned by 'helm'") as error:
        cluster.apply(existing, {"main": AFTER})
    field = '.spec.template.spec.containers[name="main"].image'
    assert error.value.conflicts == (FieldConflict("helm", field),)
    assert cluster.current(existing).images == {"main": BEFORE}


def test_rollout_ends_with_approved_digest_running(cluster, existing):
    applied = take_over(cluster, existing)
    assert applied.images == {"main": AFTER}
    assert applied.annotations[ANNOTATION_CHANGE_REQUEST] == "CR-12"
    assert not cluster.rollout(existing).done
    status = wait_for_rollout(cluster, existing)
    assert status.done, status
    assert (status.desired, status.updated, status.available) == (2, 2, 2)
    digest = AFTER.rpartition("@")[2]
    new = cluster.running_digests(existing).new
    assert len(new) == 2
    assert {container.digest for container in new} == {digest}
    assert all(container.ready and container.started_at for container in new)
    eventually(lambda: get_container_digests(cluster.running_digests(existing), "main") == {digest})


def test_repeated_apply_changes_nothing(cluster, existing):
    first = take_over(cluster, existing)
    again = take_over(cluster, existing)
    assert again.generation == first.generation


def test_gatehouse_owns_only_images_and_its_annotations(contract, cluster, existing):
    take_over(cluster, existing)
    live = contract.deployments.get(name=existing.name, namespace=existing.namespace).to_dict()
    (owned_fields,) = [
        entry["fieldsV1"]
        for entry in live["metadata"]["managedFields"]
        if entry["manager"] == "gatehouse"
    ]
    assert owned_fields == {
        "f:metadata": {"f:annotations": {f"f:{ANNOTATION_CHANGE_REQUEST}": {}}},
        "f:spec": {
            "f:template": {
                "f:spec": {
                    "f:containers": {'k:{"name":"main"}': {".": {}, "f:image": {}, "f:name": {}}}
                }
            }
        },
    }


def test_other_managers_keep_their_fields(contract, cluster, existing):
    take_over(cluster, existing)
    body = deployment(existing.name, replicas=3)
    del body["spec"]["template"]["spec"]["containers"][0]["image"]
    contract.deployments.server_side_apply(
        body=body, name=existing.name, namespace=existing.namespace, field_manager="helm"
    )
    state = cluster.current(existing)
    assert state.replicas == 3
    assert state.images == {"main": AFTER}


def test_dry_run_returns_result_without_saving(cluster, existing):
    assert take_over(cluster, existing, dry_run=True).images == {"main": AFTER}
    assert cluster.current(existing).images == {"main": BEFORE}
    with pytest.raises(ClusterRejected, match="is owned by 'helm'"):
        cluster.apply(existing, {"main": AFTER}, dry_run=True)


def test_missing_image_fails_and_old_pods_keep_running(cluster, existing):
    take_over(cluster, existing, image=MISSING)
    status = wait_for_rollout(cluster, existing, patience=NO_GRACE_PERIOD)
    assert status.failed
    assert "ErrImagePull" in status.reason or "ImagePullBackOff" in status.reason
    (problem,) = {problem.container for problem in status.problems}
    assert problem == "main"
    eventually(
        lambda: any("pull image" in warning for warning in cluster.rollout(existing).warnings),
        seconds=60,
    )
    old = cluster.running_digests(existing).old
    assert len([container for container in old if container.ready]) == 2
    assert {container.digest for container in old} == {BEFORE.rpartition("@")[2]}


def test_start_failure_is_tolerated_during_grace_period(cluster, existing):
    take_over(cluster, existing, image=MISSING)
    status = eventually(
        lambda: (
            (current := cluster.rollout(existing, patience=timedelta(hours=1))).problems and current
        )
    )
    assert status.phase is RolloutPhase.PROGRESSING
    assert "is not running" in status.reason


def test_progress_deadline_fails_rollout(contract, cluster, existing):
    contract.deployments.patch(
        name=existing.name,
        namespace=existing.namespace,
        body={"spec": {"progressDeadlineSeconds": 2}},
        content_type="application/merge-patch+json",
    )
    take_over(cluster, existing, image=MISSING)
    status = wait_for_rollout(cluster, existing, patience=timedelta(hours=1))
    assert status.failed
    assert "ProgressDeadlineExceeded" in status.reason


def test_rollback_after_failure_completes(cluster, existing):
    take_over(cluster, existing, image=MISSING)
    assert wait_for_rollout(cluster, existing, patience=NO_GRACE_PERIOD).failed
    take_over(cluster, existing, image=BEFORE)
    assert wait_for_rollout(cluster, existing, patience=NO_GRACE_PERIOD).done
    new = cluster.running_digests(existing).new
    assert {container.digest for container in new} == {BEFORE.rpartition("@")[2]}


def test_missing_workload_is_created_from_template(contract, cluster, workload):
    template = {
        "replicas": 1,
        "template": {"spec": {"terminationGracePeriodSeconds": 0}},
    }
    preview = cluster.apply(workload, {"main": BEFORE}, template=template, dry_run=True)
    assert preview.images == {"main": BEFORE}
    assert not cluster.current(workload).exists

    created = cluster.apply(workload, {"main": BEFORE}, template=template)
    assert created.labels["app.kubernetes.io/managed-by"] == "gatehouse"
    assert wait_for_rollout(cluster, workload).done
    # Fields that Gatehouse owns must survive a later apply without the template.
    again = cluster.apply(workload, {"main": AFTER}, annotations={"gatehouse.dev/release": "2"})
    assert again.images == {"main": AFTER}
    assert again.annotations["gatehouse.dev/release"] == "2"
    live = contract.deployments.get(name=workload.name, namespace=workload.namespace)
    assert live.spec.selector.matchLabels.to_dict() == {"app.kubernetes.io/name": workload.name}
    assert live.spec.template.spec.terminationGracePeriodSeconds == 0
    assert wait_for_rollout(cluster, workload).done


def test_unknown_container_is_named_in_error(cluster, existing):
    with pytest.raises(
        ClusterRejected, match=r"no container 'mian'\. Bind one of its containers: main"
    ):
        cluster.apply(existing, {"mian": AFTER}, force=True)


def test_invalid_template_is_rejected_with_cluster_message(cluster, workload):
    with pytest.raises(ClusterRejected, match="is invalid") as error:
        cluster.apply(workload, {"Bad_Name": BEFORE}, template={})
    assert error.value.status == 422


def test_list_workloads_returns_every_workload(contract, cluster, namespace):
    for name in ("b", "a"):
        contract.deployments.create(body=deployment(name, replicas=0), namespace=namespace)
    states = cluster.list_workloads(namespace)
    assert [state.workload for state in states] == [
        Workload(namespace, "a"),
        Workload(namespace, "b"),
    ]
    assert states[0].images == {"main": BEFORE}


def test_connection_check_reports_version_and_apply_permission(cluster, namespace):
    check = cluster.check(namespace)
    assert check.version.startswith("v1.")
    assert check.may_apply in {True, None}
    assert check.version in check.message
