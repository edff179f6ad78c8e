"""Importing from Weights & Biases, against a simulation."""

import hashlib

import pytest
from werkzeug.wrappers import Response

from models_registry.models import DigestBasis
from tests.models_registry.registries.scenario import add_registry, check, finish_deployment
from tests.support.fake_wandb import API_KEY, ENTITY, PROJECT, RUN

pytestmark = pytest.mark.core


@pytest.fixture
def lab(kept_credit, wandb):
    wandb.log({"model.json": b"first"})
    wandb.log({"model.json": b"second"})
    lab = add_registry(kept_credit, "wandb", f"{wandb.url}/{ENTITY}/{PROJECT}", API_KEY)
    assert lab.sync().sentence == "Sync complete: 2 new versions."
    return lab


def test_versions_are_imported_with_their_run_and_hashed(lab, wandb):
    version = lab.version("churn", 0)
    assert version.digest_basis == DigestBasis.FILES
    assert version.files[0]["sha256"] == hashlib.sha256(b"first").hexdigest()
    assert (version.parameters, version.git_commit) == ({"depth": "6"}, RUN["commit"])
    assert [(metric["key"], metric["value"]) for metric in version.metrics] == [("auc", 0.91)]
    assert version.artifact_version.authors == [{"email": "anna@example.com"}]
    assert version.model.aliases == {}
    assert check(version).mismatch == ""
    assert not any("Authorization" in request.headers for request in wandb.storage.seen)


def test_reference_gets_only_a_metadata_digest(lab, wandb):
    wandb.log({"model.json": "s3://models/model.json"})
    lab.sync()
    version = lab.version("churn", 2)
    assert version.digest_basis == DigestBasis.RECORD
    assert "model.json is a reference" in version.digest_sentence
    assert lab.findings == []


def test_alias_is_set_after_a_deployment_and_watched(lab, wandb):
    finish_deployment(lab, lab.version("churn", 0))
    assert (wandb.aliases["champion"], lab.findings) == (0, [])
    wandb.aliases["champion"] = 1
    lab.sync()
    assert lab.findings == ["alias_moved"]


def test_deleted_version_is_detected(lab, wandb):
    del wandb.versions[0]
    assert "Weights & Biases has no version 0" in check(lab.version("churn", 0)).mismatch
    lab.sync()
    assert lab.findings == ["version_deleted"]


def test_outage_neither_confirms_nor_deletes(lab, wandb):
    succeeded_at = lab.state.succeeded_at
    for response, result in (
        (Response(status=429), "errored"),
        (Response('{"data": {"project": {"artifactType": null}}, "errors": [{}]}'), "errored"),
        (Response("[]"), "errored"),
        (Response('{"data": {"project": null}}'), "refused"),
        (Response(status=401), "refused"),
    ):
        wandb.rules[:] = [lambda _, response=response: response]
        state = lab.sync()
        assert (state.result, state.succeeded_at) == (result, succeeded_at)
        version = check(lab.version("churn", 0))
        assert (version.confirmed_at, version.gone_at, lab.findings) == (None, None, [])
