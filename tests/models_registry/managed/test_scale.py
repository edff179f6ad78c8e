"""A sync without changes makes calls for each model and page, and none for each version."""

import pytest

from models_registry.workers import registry_sync
from tests.models_registry.managed.scenario import connect_project
from tests.support.managed_mlflow import simulate
from tests.support.suites import sample


@pytest.mark.timeout(1200)
@pytest.mark.parametrize(("models", "versions"), sample([(2, 120), (200, 50)], in_ci=[(2, 120)]))
def test_calls_of_a_sync_without_changes(
    cached_credit, fake_mlflow, anna, service, models, versions
):
    for index in range(models):
        anna.model(name := f"prod.risk.m{index}")
        for _ in range(versions):
            anna.version(name)
    with simulate(service, fake_mlflow.url) as connection:
        project = connect_project(cached_credit, connection)
        registry_sync.sync(project.registry.pk)
        connection.server.seen.clear()
        registry_sync.sync(project.registry.pk)
    state = project.state
    assert (state.sentence, state.versions_seen) == (
        "Sync complete: nothing new.",
        models * versions,
    )
    # For each model: itself, its newest version, and a search that always has an empty second page.
    expected = 5 + 4 * models if service == "databricks" else 3 + -(-models * versions // 2500)
    assert len(connection.server.seen) == expected
