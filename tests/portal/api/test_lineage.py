"""Lineage in the REST API: nodes, edges and access control."""

import io

import pytest

from releases.actions.add_evidence import add_evidence
from tests import factories
from tests.portal.pages.sample_project import World
from tests.releases.model_review.test_comparison import add_registry_record
from tests.releases.model_review.test_data_changes import ONE, lock
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.core


def paths(version, record):
    return [
        f"/api/v1/artifact-versions/{version.pk}/lineage/",
        f"/api/v1/model-versions/{record.pk}/lineage/",
        "/api/v1/projects/payments/environments/staging/lineage/",
    ]


@pytest.fixture
def trained(world):
    """A model version with an MLflow run and a DVC lock file."""

    class Stage:
        project, admin, count = world.project, factories.admin(), 1

    version = factories.version(world.project, "credit", kind="model")
    record = add_registry_record(
        Stage, version, run_id="1" * 32, run_name="night run", git_commit="c0ffee"
    )
    add_evidence(version, kind="dvc", stream=io.BytesIO(lock(ONE)), by=factories.admin())
    return version, record


def names(graph, kind):
    return [node["name"] for node in graph["nodes"] if node["kind"] == kind]


def test_lineage_links_dataset_run_and_version(world, trained):
    version, record = trained
    by_version, by_record, environment = (
        world.as_("vera").get(path).json() for path in paths(version, record)
    )
    assert by_version == by_record
    assert names(by_version, "dataset") == ["data/loans.parquet"]
    assert names(by_version, "run") == ["night run"]
    data, run, subject = by_version["nodes"]
    assert (data["digest"], data["strength"], data["level"]) == (f"md5:{ONE}", "strong", 0)
    assert by_version["edges"] == [
        {"source": data["id"], "target": run["id"]},
        {"source": run["id"], "target": subject["id"]},
    ]
    assert subject["is_subject"]
    assert environment == {
        "nodes": [], "edges": [], "remarks": ["Nothing has been deployed to staging yet."],
    }  # fmt: skip


def test_hidden_lineage_returns_404(world, trained):
    for path in paths(*trained):
        assert world.as_("olga").get(path).status_code == 404, path
        problem = world.as_("olga").get(path).json()
        assert "credit" not in problem["detail"]


def test_lineage_requires_authentication(world, trained, client):
    for path in paths(*trained):
        assert client.get(path).status_code == 401, path


def test_lineage_of_missing_object_returns_404(world):
    for path in (
        "artifact-versions/99/",
        "model-versions/99/",
        "projects/payments/environments/x/",
    ):
        response = world.as_("vera").get(f"/api/v1/{path}lineage/")
        assert response.status_code == 404, path


def test_environment_lineage_includes_data_of_deployed_models(db):
    sample = World.make()
    version = sample.version("credit", kind="model")
    add_evidence(version, kind="dvc", stream=io.BytesIO(lock(ONE)), by=factories.admin())
    deployed = sample.deployed(sample.request(sample.release(version, sample.version())))
    reader = create_api_client(factories.person("vera"))
    graph = reader.get("/api/v1/projects/payments/environments/staging/lineage/").json()
    assert names(graph, "dataset") == ["data/loans.parquet"]
    assert len(names(graph, "version")) == 2
    (deployment,) = [node for node in graph["nodes"] if node["kind"] == "deployment"]
    assert (deployment["name"], deployment["state"]) == ("staging", "serving")
    assert deployment["url"] == f"/change-requests/{deployed.label}/"
    assert all(node["is_live"] for node in graph["nodes"])
    assert graph["remarks"] == ["No training run is recorded for credit 1.1.0."]


def test_dataset_lists_derived_versions_and_deployments(db):
    sample = World.make()
    version = sample.version("credit", kind="model")
    add_evidence(version, kind="dvc", stream=io.BytesIO(lock(ONE)), by=factories.admin())
    deployed = sample.deployed(sample.request(sample.release(version, sample.version())))
    reader = create_api_client(factories.person("vera"))
    (state,) = reader.get("/api/v1/data/states/?name=data/loans.parquet").json()["states"]
    assert state == {"name": "data/loans.parquet", "digest": f"md5:{ONE}", "named": 1}
    uses = reader.get("/api/v1/data/uses/", {"digest": state["digest"]}).json()
    (serving,) = uses["serving"]
    assert (serving["project"], serving["environment"], serving["change_request"]) == (
        "payments",
        "staging",
        deployed.label,
    )
    assert [item["artifact_version"] for item in uses["versions"]] == [version.pk]
    hidden = (
        create_api_client(factories.person("olga")).get(f"/api/v1/data/uses/?digest={ONE}").json()
    )
    assert not (hidden["serving"] or hidden["versions"] or hidden["states"][1:])


@pytest.mark.parametrize(
    "path", ["uses/", "uses/?digest=", "uses/?digest=%00", "uses/?name=x", "states/"]
)
def test_data_query_without_required_parameter_returns_400(world, path):
    response = world.as_("vera").get(f"/api/v1/data/{path}")
    assert response.status_code == 400, response.content


def test_data_query_requires_authentication(world, client):
    assert client.get(f"/api/v1/data/uses/?digest={ONE}").status_code == 401
