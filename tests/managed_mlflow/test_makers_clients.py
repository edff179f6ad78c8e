"""The maker's own client and Gatehouse agree about a model on a simulation in front of real MLflow."""

from uuid import uuid4

import pytest

from releases.model_review.status_tags import write_status_tags
from tests.deployments.executors.alias.scenario import AliasScenario
from tests.managed_mlflow.clients import read_with_makers_client
from tests.models_registry.managed.scenario import connect_project, train
from tests.support.managed_mlflow import SERVICES, simulate


@pytest.fixture(params=[*SERVICES, "sagemaker app"])
def connection(request, tracking_url, settings):
    settings.OUTGOING_ALLOWED_HOSTS = ["127.0.0.1"]
    settings.CARRY_OUT_LEASE_SECONDS = 120
    with simulate(request.param, tracking_url) as connection:
        connection.server.page_size = 2
        yield connection


def describe(version):
    return {
        "run_id": version.run_id,
        "tags": {key: value for key, value in version.tags.items() if "gatehouse" not in key},
        "metrics": {row["key"]: row["value"] for row in version.metrics},
        "datasets": [row["digest"] for row in version.datasets],
        "files": {row["path"]: row["sha256"] for row in version.files},
    }


def test_both_read_the_same_and_the_client_sees_the_moved_alias(
    cached_scenario, connection, anna, tmp_path
):
    """The simulation checks the signatures, or the tokens, of both with the same code."""
    name = f"prod.risk.m{uuid4().hex[:8]}"
    anna.model(name)
    for accuracy in (0.7, 0.8, 0.9, 0.95):
        train(anna, name, accuracy)
    anna.delete_version(name, 3)
    anna.tag(name, 1, "owner", "risk")
    anna.alias(name, "candidate", 4)
    project = connect_project(cached_scenario.project, connection, name)
    project.sync()
    assert read_with_makers_client(connection, name, tmp_path / "before") == {
        "aliases": project.model(name).aliases,
        "versions": {str(row.number): describe(row) for row in project.model(name).versions.all()},
    }
    assert len(project.version(name, 4).files) == 4

    cached_scenario.set_executor("alias", cached_scenario.production)
    AliasScenario(cached_scenario, project, anna, name).deploy(2)
    write_status_tags(project.registry.pk)
    seen = read_with_makers_client(connection, name, tmp_path / "after")
    assert seen["aliases"] == {"candidate": 4, "champion": 2}
    assert seen["versions"]["2"]["tags"]["gatehouse"] == "deployed (production)"
