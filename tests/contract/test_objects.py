"""Create, read, replace, patch and delete, and the API server's error messages."""

import pytest

from tests.contract.support import AFTER, BEFORE, deployment, eventually, expect_rejection


@pytest.fixture
def existing(contract, namespace):
    return contract.deployments.create(body=deployment("api", replicas=0), namespace=namespace)


def test_server_assigns_metadata_to_new_object(existing):
    metadata = existing.metadata
    assert metadata.uid
    assert metadata.resourceVersion.isdecimal()
    assert metadata.creationTimestamp
    assert metadata.generation == 1


def test_omitted_fields_get_defaults(existing):
    spec = existing.to_dict()["spec"]
    assert spec["strategy"]["rollingUpdate"] == {"maxSurge": "25%", "maxUnavailable": "25%"}
    assert spec["progressDeadlineSeconds"] == 600
    assert spec["revisionHistoryLimit"] == 10
    container = spec["template"]["spec"]["containers"][0]
    assert container["imagePullPolicy"] == "IfNotPresent"
    assert spec["template"]["spec"]["restartPolicy"] == "Always"


def test_duplicate_name_is_rejected(contract, namespace, existing):
    status = expect_rejection(
        contract.deployments.create, body=deployment("api"), namespace=namespace
    )
    assert (status["code"], status["reason"]) == (409, "AlreadyExists")
    assert status["message"] == 'deployments.apps "api" already exists'
    assert status["details"] == {"name": "api", "group": "apps", "kind": "deployments"}


def test_missing_object_returns_404(contract, namespace):
    status = expect_rejection(contract.deployments.get, name="none", namespace=namespace)
    assert (status["code"], status["reason"]) == (404, "NotFound")
    assert status["message"] == 'deployments.apps "none" not found'


def test_create_requires_existing_namespace(contract):
    status = expect_rejection(
        contract.deployments.create, body=deployment("api"), namespace="gatehouse-none"
    )
    assert (status["code"], status["reason"]) == (404, "NotFound")
    assert status["message"] == 'namespaces "gatehouse-none" not found'


def test_generated_name_starts_with_prefix(contract, namespace):
    body = deployment("api", replicas=0)
    del body["metadata"]["name"]
    body["metadata"]["generateName"] = "api-"
    name = contract.deployments.create(body=body, namespace=namespace).metadata.name
    assert name.startswith("api-")
    assert len(name) > len("api-")


def test_replace_with_stale_resource_version_conflicts(contract, namespace, existing):
    stale = existing.to_dict()
    contract.deployments.patch(
        name="api",
        namespace=namespace,
        body={"metadata": {"labels": {"team": "checkout"}}},
        content_type="application/merge-patch+json",
    )
    status = expect_rejection(contract.deployments.replace, body=stale, namespace=namespace)
    assert (status["code"], status["reason"]) == (409, "Conflict")
    assert "the object has been modified; please apply your changes" in status["message"]


def test_generation_counts_spec_and_annotation_changes(contract, namespace, existing):
    deployments = contract.deployments

    def patch(body):
        return deployments.patch(
            name="api",
            namespace=namespace,
            body=body,
            content_type="application/merge-patch+json",
        )

    assert patch({"metadata": {"labels": {"a": "b"}}}).metadata.generation == 1
    assert patch({"metadata": {"annotations": {"a": "b"}}}).metadata.generation == 2
    assert patch({"spec": {"minReadySeconds": 1}}).metadata.generation == 3
    observed = eventually(
        lambda: (
            (live := deployments.get(name="api", namespace=namespace)).status.observedGeneration
            == 3
            and live
        )
    )
    assert observed.metadata.generation == 3


def test_merge_patch_removes_nulls_and_replaces_lists(contract, namespace, existing):
    patched = contract.deployments.patch(
        name="api",
        namespace=namespace,
        body={
            "metadata": {"labels": {"app": None, "team": "checkout"}},
            "spec": {"template": {"spec": {"containers": [{"name": "other", "image": AFTER}]}}},
        },
        content_type="application/merge-patch+json",
    ).to_dict()
    assert patched["metadata"]["labels"] == {"team": "checkout"}
    assert [
        container["name"] for container in patched["spec"]["template"]["spec"]["containers"]
    ] == ["other"]


def test_strategic_patch_merges_containers_by_name(contract, namespace, existing):
    pod = {"containers": [{"name": "side", "image": AFTER}]}
    patched = contract.deployments.patch(
        name="api",
        namespace=namespace,
        body={"spec": {"template": {"spec": pod}}},
        content_type="application/strategic-merge-patch+json",
    ).to_dict()
    containers = patched["spec"]["template"]["spec"]["containers"]
    assert {container["name"]: container["image"] for container in containers} == {
        "main": BEFORE,
        "side": AFTER,
    }

    pod = {"containers": [{"name": "side", "$patch": "delete"}]}
    patched = contract.deployments.patch(
        name="api",
        namespace=namespace,
        body={"spec": {"template": {"spec": pod}}},
        content_type="application/strategic-merge-patch+json",
    ).to_dict()
    assert [
        container["name"] for container in patched["spec"]["template"]["spec"]["containers"]
    ] == ["main"]


def test_dry_run_changes_nothing(contract, namespace, existing):
    deployments = contract.deployments
    preview = deployments.create(
        body=deployment("other"), namespace=namespace, query_params=[("dryRun", "All")]
    )
    assert preview.metadata.uid
    assert expect_rejection(deployments.get, name="other", namespace=namespace)["code"] == 404

    preview = deployments.patch(
        name="api",
        namespace=namespace,
        body={"spec": {"minReadySeconds": 7}},
        content_type="application/merge-patch+json",
        query_params=[("dryRun", "All")],
    )
    assert preview.spec.minReadySeconds == 7
    assert not deployments.get(name="api", namespace=namespace).spec.minReadySeconds


def test_dry_run_is_validated(contract, namespace):
    status = expect_rejection(
        contract.deployments.create,
        body=deployment("No Name"),
        namespace=namespace,
        query_params=[("dryRun", "All")],
    )
    assert status["code"] == 422


def test_deleting_deployment_deletes_its_pods(contract, namespace):
    contract.deployments.create(body=deployment("api"), namespace=namespace)
    pods = contract.kind("Pod")
    eventually(lambda: pods.get(namespace=namespace, label_selector="app=api").items)
    response = contract.deployments.delete(name="api", namespace=namespace)
    assert (response.kind, response.status) == ("Status", "Success")
    assert (
        expect_rejection(contract.deployments.get, name="api", namespace=namespace)["code"] == 404
    )
    eventually(lambda: not pods.get(namespace=namespace, label_selector="app=api").items)


def test_delete_checks_uid_precondition(contract, namespace, existing):
    status = expect_rejection(
        contract.deployments.delete,
        name="api",
        namespace=namespace,
        body={"preconditions": {"uid": "somebody-else"}},
    )
    assert (status["code"], status["reason"]) == (409, "Conflict")
    assert "the UID in the precondition (somebody-else) does not match" in status["message"]


def test_deleted_namespace_terminates_and_disappears(contract, namespace, existing):
    namespaces = contract.kind("Namespace")
    namespaces.delete(name=namespace)
    terminating = [item for item in namespaces.get().items if item.metadata.name == namespace]
    assert all(item.status.phase == "Terminating" for item in terminating)

    def is_gone():
        return namespace not in {item.metadata.name for item in namespaces.get().items}

    eventually(is_gone, seconds=60)


def test_strategic_patch_supports_replace_and_delete_directives(contract, namespace, existing):
    def patch(body):
        return contract.deployments.patch(
            name="api",
            namespace=namespace,
            body=body,
            content_type="application/strategic-merge-patch+json",
        ).to_dict()

    labels = patch({"metadata": {"labels": {"$patch": "replace", "only": "this"}}})
    assert labels["metadata"]["labels"] == {"only": "this"}
    finalizers = patch({"metadata": {"finalizers": ["x.y/a", "x.y/b"]}})
    assert finalizers["metadata"]["finalizers"] == ["x.y/a", "x.y/b"]
    fewer = patch({"metadata": {"$deleteFromPrimitiveList/finalizers": ["x.y/a", "x.y/b"]}})
    assert not fewer["metadata"].get("finalizers")
    pod = {"containers": [{"$patch": "replace"}, {"name": "new", "image": AFTER}]}
    replaced = patch({"spec": {"template": {"spec": pod}}})
    assert [
        container["name"] for container in replaced["spec"]["template"]["spec"]["containers"]
    ] == ["new"]
    assert not patch({"metadata": {"labels": {"only": None}}})["metadata"].get("labels")


def test_status_is_written_through_subresource(contract, namespace, existing):
    """A write to the object ignores its status, and a write to the status ignores the spec."""
    body = existing.to_dict()
    body["status"] = {"replicas": 7}
    body["spec"]["minReadySeconds"] = 3
    del body["metadata"]["resourceVersion"]
    replaced = contract.deployments.replace(body=body, namespace=namespace).to_dict()
    assert replaced["spec"]["minReadySeconds"] == 3
    assert replaced.get("status", {}).get("replicas") != 7
    condition = {
        "type": "Checked",
        "status": "True",
        "lastUpdateTime": None,
        "lastTransitionTime": None,
    }
    patched = contract.deployments.status.patch(
        name="api",
        namespace=namespace,
        body={"spec": {"minReadySeconds": 9}, "status": {"conditions": [condition]}},
        content_type="application/strategic-merge-patch+json",
    ).to_dict()
    assert patched["spec"]["minReadySeconds"] == 3
    assert "Checked" in {entry["type"] for entry in patched["status"]["conditions"]}
