"""Model files are checked before an alias moves and while they are deployed."""

import json
from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from catalog.actions.register_artifact_version import register_artifact_version
from deployments.runner.model_checks import check_deployed_models
from models_registry.actions.request_sync import request_sync
from models_registry.actions.resolve_finding import resolve_model_finding
from models_registry.integrity import check_files
from models_registry.models import AliasOrder, Finding, ModelVersion
from models_registry.sync.aliases import queue_alias_updates
from models_registry.workers import registry_sync
from tests import factories
from tests.models_registry.integrity.scenario import (
    deploy,
    open_environment,
    recheck,
    request_deployment,
)
from tests.models_registry.scenario import register_trained_version, save_imported_model
from tests.support.aws import aws
from tests.support.cached_fixtures import cached_fixture

__all__ = ["aws"]


@cached_fixture
def cached_model_project(cached_credit):
    return save_imported_model(cached_credit, versions=1, has_disk=True)


@pytest.fixture
def model_project(cached_model_project, fake_mlflow):
    return cached_model_project.resume(fake_mlflow)


@pytest.fixture
def version(model_project):
    """Return an imported version whose files are on the MLflow server's disk."""
    return model_project.version("credit-risk")


@pytest.fixture
def staging(model_project, version):
    """Return the environment that runs the version."""
    environment = open_environment(model_project.project)
    deploy(environment, version)
    return environment


def key(version, path="model.skops"):
    return f"{version.source.removeprefix('mlflow-artifacts:/')}/{path}"


def overwrite(fake_mlflow, version):
    """Replace the weights with others of the same size."""
    fake_mlflow.files[key(version)] = fake_mlflow.files[key(version)][::-1]


def downloads(fake_mlflow):
    """Return and forget the files that were downloaded."""
    paths = [params["path"] for call, params in fake_mlflow.calls if call == "file"]
    fake_mlflow.calls.clear()
    return paths


def test_unchanged_files_are_not_read_again(model_project, staging, version, fake_mlflow):
    downloads(fake_mlflow)
    assert recheck(model_project.registry) == 1
    assert downloads(fake_mlflow) == []
    version.refresh_from_db()
    assert version.integrity == "same"
    assert version.check_summary.startswith("Compared 3 of 3 files by the store's checksums")


def test_files_without_stable_etags_are_read_at_every_check(
    model_project, staging, version, fake_mlflow
):
    fake_mlflow.has_disk = False
    for _ in range(2):
        downloads(fake_mlflow)
        recheck(model_project.registry)
        assert len(downloads(fake_mlflow)) == 3
    version.refresh_from_db()
    assert version.integrity == "same"
    assert version.check_summary.endswith("read at every check: 3.")


def test_only_deployed_versions_are_checked_when_due(model_project, staging, version, anna):
    assert check_deployed_models(model_project.registry.pk) == 0
    request_sync(model_project.registry, by=factories.person("oskar"))
    assert check_deployed_models(model_project.registry.pk) == 1
    register_trained_version(anna)
    model_project.sync()
    second = model_project.version("credit-risk", 2)
    deploy(staging, second)
    checked_at = model_project.version("credit-risk").confirmed_at
    assert recheck(model_project.registry) == 1
    assert model_project.version("credit-risk").confirmed_at == checked_at
    model_project.change(is_active=False)
    assert recheck(model_project.registry) == 0


@pytest.mark.parametrize("change", ["Changed", "Missing", "Added"])
def test_difference_opens_one_finding_until_the_files_are_restored(
    model_project, staging, version, fake_mlflow, change
):
    original, path = dict(fake_mlflow.files), "extra.py" if change == "Added" else "model.skops"
    if change == "Missing":
        del fake_mlflow.files[key(version)]
    else:
        fake_mlflow.files[key(version, path)] = original[key(version)][::-1]
    recheck(model_project.registry)
    recheck(model_project.registry)
    finding = Finding.objects.get()
    assert (finding.kind, finding.environment, finding.severity) == (
        "files_changed",
        staging,
        "high",
    )
    assert f"{change}: {path}." in finding.sentence
    fake_mlflow.files.clear()
    fake_mlflow.files.update(original)
    recheck(model_project.registry)
    assert Finding.objects.get().state == "settled"
    assert model_project.version("credit-risk").integrity == "same"


def test_finding_is_critical_in_production_and_returns_if_only_resolved(
    model_project, version, fake_mlflow
):
    deploy(open_environment(model_project.project, "production"), version)
    overwrite(fake_mlflow, version)
    recheck(model_project.registry)
    resolve_model_finding(Finding.objects.get(), comment="Fine.", by=factories.person("oskar"))
    recheck(model_project.registry)
    assert Finding.objects.open().get().severity == "critical"


def test_changed_version_that_is_not_deployed_is_reported_once(version, fake_mlflow):
    overwrite(fake_mlflow, version)
    assert check_files(version.artifact_version).is_different
    resolve_model_finding(Finding.objects.get(), comment="Known.", by=factories.person("oskar"))
    assert check_files(version.artifact_version).is_different
    assert not Finding.objects.open().exists()


@pytest.mark.parametrize("status", [429, 503])
@pytest.mark.parametrize("failing", ["model-versions/get", "artifacts"])
def test_outage_is_unknown_and_does_not_undo_a_difference(version, fake_mlflow, status, failing):
    def fault(call, params):
        return (status, b"", "text/plain") if call.startswith(failing) else None

    assert check_files(version.artifact_version).is_same
    fake_mlflow.faults.append(fault)
    result = check_files(version.artifact_version)
    assert result.is_unknown
    assert f"HTTP {status}" in result.message
    assert not Finding.objects.exists()
    fake_mlflow.faults.clear()
    overwrite(fake_mlflow, version)
    assert check_files(version.artifact_version).is_different
    fake_mlflow.faults.append(fault)
    assert check_files(version.artifact_version).is_different
    assert Finding.objects.open().count() == 1


def test_check_by_another_worker_is_unknown(version):
    ModelVersion.objects.update(confirming_until=timezone.now() + timedelta(minutes=1))
    assert check_files(version.artifact_version).is_unknown


def test_file_replaced_around_its_download_is_not_trusted(version, fake_mlflow):
    original = fake_mlflow.files[key(version)]

    def restore_for_download(call, params):
        if call == "file":
            fake_mlflow.files[key(version)] = original

    overwrite(fake_mlflow, version)
    fake_mlflow.faults.append(restore_for_download)
    assert check_files(version.artifact_version).is_same
    fake_mlflow.faults.clear()
    overwrite(fake_mlflow, version)
    assert check_files(version.artifact_version).is_different


@pytest.mark.parametrize("is_purged", [False, True])
def test_deleted_run_opens_a_finding_and_blocks_nothing(
    model_project, staging, version, fake_mlflow, is_purged
):
    run = fake_mlflow.runs[version.run_id]
    run["info"]["lifecycle_stage"] = "deleted"
    if is_purged:
        del fake_mlflow.runs[version.run_id]
    recheck(model_project.registry)
    assert check_files(version.artifact_version).is_same
    finding = Finding.objects.get()
    assert (finding.kind, finding.environment) == ("run_deleted", staging)
    run["info"]["lifecycle_stage"], fake_mlflow.runs[version.run_id] = "active", run
    recheck(model_project.registry)
    assert Finding.objects.get().state == "settled"


def test_alias_is_not_moved_to_changed_files(model_project, version, fake_mlflow):
    environment = open_environment(model_project.project)
    request = request_deployment(environment, version.artifact_version_id)
    queue_alias_updates(environment, request.release_id, change_request=request.number)
    overwrite(fake_mlflow, version)
    registry_sync.apply_pending_alias_updates(model_project.registry.pk)
    assert fake_mlflow.models["credit-risk"]["aliases"] == {}
    assert "Changed: model.skops." in AliasOrder.objects.get(state="refused").sentence


def test_bucket_is_asked_for_etags_through_presigned_urls(version, fake_mlflow, aws, settings):
    s3, fake_mlflow.has_disk = aws.client("s3"), False
    s3.create_bucket(
        Bucket="models", CreateBucketConfiguration={"LocationConstraint": "eu-central-1"}
    )
    for path, content in fake_mlflow.files.items():
        s3.put_object(Bucket="models", Key=path, Body=content)

    def presign(call, params):
        if call != "presigned":
            return None
        url = s3.generate_presigned_url("get_object", {"Bucket": "models", "Key": params["path"]})
        return 200, json.dumps({"url": url}).encode()

    fake_mlflow.faults.append(presign)
    assert check_files(version.artifact_version).is_same
    downloads(fake_mlflow)
    aws.seen.clear()
    assert check_files(version.artifact_version).is_same
    assert downloads(fake_mlflow) == []
    assert ["If-None-Match" in request.headers for request in aws.seen] == [True] * 3
    overwrite(fake_mlflow, version)
    s3.put_object(Bucket="models", Key=key(version), Body=fake_mlflow.files[key(version)])
    assert check_files(version.artifact_version).is_different
    assert downloads(fake_mlflow) == ["model.skops"]


def test_pages_and_api_show_the_proof_and_the_difference(
    model_project, staging, version, fake_mlflow, client
):
    client.force_login(factories.person("oskar"))
    page = client.get(reverse("releases:artifact-version", args=[version.artifact_version_id]))
    assert "Files hashed" in page.text
    overwrite(fake_mlflow, version)
    recheck(model_project.registry)
    page = client.get(f"/model-versions/{version.pk}/")
    assert "This version no longer matches its digest" in page.text
    body = client.get(f"/api/v1/model-versions/{version.pk}/").json()
    assert (body["digest_basis"], body["integrity"]) == ("files", "different")
    body = client.get("/api/v1/projects/credit/environments/staging/").json()
    assert body["verification"][0]["digest_proof"] == "files"
    assert [finding["kind"] for finding in body["findings"]] == ["files_changed"]


def test_gate_can_require_a_digest_that_covers_the_files(model_project, version, anna):
    gate = {
        "name": "bytes",
        "applies_to": {"kinds": ["model"]},
        "expression": 'item.digest_proof in ["files", "pinned"]',
    }
    environment = open_environment(model_project.project, gates=[gate])
    anna.version("credit-risk", run_id=anna.run())
    model_project.sync()
    metadata_only = model_project.version("credit-risk", 2).artifact_version
    assert not check_files(metadata_only).proof.covers_files
    digest = f"sha256:{'a' * 64}"
    claimed, pinned = (
        register_artifact_version(
            model_project.project, artifact=name, kind="model", version="1", digest=digest, uri=uri,
            by=factories.admin(),
        )[0]
        for name, uri in [("vendor", "s3://models/vendor/"), ("packed", f"oci://models/a@{digest}")]
    )  # fmt: skip
    assert check_files(claimed).is_unknown
    for subject, proof in [(metadata_only, "record"), (claimed, "claimed")]:
        request = request_deployment(environment, subject.pk)
        assert request.state == "blocked"
        assert proof in request.blocking[0]
    assert request_deployment(environment, version.artifact_version_id, pinned.pk).state == "queued"


def test_finding_url_leads_to_the_model(model_project, staging, version, fake_mlflow, client):
    overwrite(fake_mlflow, version)
    recheck(model_project.registry)
    url = f"/findings/{version.findings.get().pk}/"
    client.force_login(factories.person("oskar"))
    page = client.get(url, follow=True)
    assert page.redirect_chain == [
        (f"/models/{version.model_id}/#findings-title", 302),
        (version.model.artifact.inventory_model.get_absolute_url(), 302),
    ]
    assert "model.skops" in page.text
    client.force_login(factories.person("outsider"))
    assert client.get(url).status_code == 404


def test_added_bytecode_is_a_difference_with_an_explanation(version, fake_mlflow):
    folder = version.download_uri.removeprefix("mlflow-artifacts:/")
    fake_mlflow.files[f"{folder}/__pycache__/model.cpython-311.pyc"] = b"bytecode"
    result = check_files(version.artifact_version)
    assert result.is_different
    assert "PYTHONDONTWRITEBYTECODE=1" in result.message
