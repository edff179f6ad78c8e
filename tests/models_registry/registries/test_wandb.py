"""Importing from Weights & Biases, against a simulation."""

import hashlib

import pytest
from werkzeug.wrappers import Response

from models_registry.models import DigestBasis
from tests.models_registry.registries.scenario import add_registry, check, finish_deployment
from tests.support.fake_wandb import API_KEY, ENTITY, PROJECT, RUN

pytestmark = pytest.mark.core


@pytest.fixture
def model_project(cached_credit, wandb):
    wandb.log({"model.json": b"first"})
    wandb.log({"model.json": b"second"})
    model_project = add_registry(cached_credit, "wandb", f"{wandb.url}/{ENTITY}/{PROJECT}", API_KEY)
    assert model_project.sync().sentence == "Sync complete: 2 new versions."
    return model_project


def test_versions_are_imported_with_their_run_and_hashed(model_project, wandb):
    version = model_project.version("churn", 0)
    assert version.digest_basis == DigestBasis.FILES
    assert version.files[0]["sha256"] == hashlib.sha256(b"first").hexdigest()
    assert (version.parameters, version.git_commit) == ({"depth": "6"}, RUN["commit"])
    assert [(metric["key"], metric["value"]) for metric in version.metrics] == [("auc", 0.91)]
    assert version.artifact_version.authors == [{"email": "anna@example.com"}]
    assert version.model.aliases == {}
    assert check(version).mismatch == ""
    assert not any("Authorization" in request.headers for request in wandb.storage.seen)


def test_reference_gets_only_a_metadata_digest(model_project, wandb):
    wandb.log({"model.json": "s3://models/model.json"})
    model_project.sync()
    version = model_project.version("churn", 2)
    assert version.digest_basis == DigestBasis.RECORD
    assert "model.json is a reference" in version.digest_sentence
    assert model_project.findings == []


def test_alias_is_set_after_a_deployment_and_watched(model_project, wandb):
    finish_deployment(model_project, model_project.version("churn", 0))
    assert (wandb.aliases["champion"], model_project.findings) == (0, [])
    wandb.aliases["champion"] = 1
    model_project.sync()
    assert model_project.findings == ["alias_moved"]


def test_deleted_version_is_detected(model_project, wandb):
    del wandb.versions[0]
    assert "Weights & Biases has no version 0" in check(model_project.version("churn", 0)).mismatch
    model_project.sync()
    assert model_project.findings == ["version_deleted"]


def test_outage_neither_confirms_nor_deletes(model_project, wandb):
    succeeded_at = model_project.state.succeeded_at
    for response, result in (
        (Response(status=429), "errored"),
        (Response('{"data": {"project": {"artifactType": null}}, "errors": [{}]}'), "errored"),
        (Response("[]"), "errored"),
        (Response('{"data": {"project": null}}'), "refused"),
        (Response(status=401), "refused"),
    ):
        wandb.rules[:] = [lambda _, response=response: response]
        state = model_project.sync()
        assert (state.result, state.succeeded_at) == (result, succeeded_at)
        version = check(model_project.version("churn", 0))
        assert (version.confirmed_at, version.gone_at, model_project.findings) == (None, None, [])
