"""Contract tests for the MLflow behavior that the client relies on.

They run against the fake server by default and against a real server in `make test-mlflow`. If a
test fails against only one of them, either the fake is wrong or MLflow has changed.
Most also run through the simulations of SageMaker and Databricks, with their clients.
"""

import uuid

import httpx
import pytest

from models_registry.clients.base import RegistryError, RegistryRejected, VersionLocation
from models_registry.clients.connection import connect
from models_registry.clients.registries.mlflow.paging import build_page_token
from tests.models_registry.managed.scenario import connect_project
from tests.support.managed_mlflow import simulate

DATASET = {
    "tags": [{"key": "mlflow.data.context", "value": "training"}],
    "dataset": {
        "name": "loans",
        "digest": "c4cf349b",
        "source_type": "s3",
        "source": '{"uri": "s3://lake/loans.parquet"}',
    },
}


def only_for(*services):
    """For behavior that Unity Catalog does not have, or a test of the open source server itself."""
    return pytest.mark.parametrize("service", services, indirect=True)


except_databricks = only_for("open source", "sagemaker")
only_open_source = only_for("open source")


@pytest.fixture(params=["open source", "sagemaker", "databricks"])
def service(request):
    return request.param


@pytest.fixture
def registry(service, registry, tracking_url, cached_credit):
    """Replace the open source client with that of a simulated service."""
    if service == "open source":
        yield registry
        return
    with simulate(service, tracking_url) as connection:
        yield connect(connect_project(cached_credit, connection, "*").registry)


@pytest.fixture
def name(anna, service):
    """Register a new model and return its name."""
    prefix = "prod.risk.crédit_" if service == "databricks" else "crédit risk "
    name = f"{prefix}{uuid.uuid4().hex[:8]}"
    anna.model(name)
    return name


def find_models(registry, name):
    return [item for page in registry.model_pages() for item in page if item.name == name]


@only_open_source
def test_empty_fields_are_omitted_and_version_numbers_are_strings(anna, name):
    model = anna.call("GET", "registered-models/get", name=name)["registered_model"]
    assert not {"tags", "aliases", "latest_versions", "description"} & model.keys()
    assert anna.call("GET", "model-versions/search", filter=f'name="{name}"') == {}
    anna.version(name)
    (row,) = anna.call("GET", "model-versions/search", filter=f'name="{name}"')["model_versions"]
    assert row["version"] == "1"
    assert row["current_stage"] == "None"
    assert not {"tags", "aliases", "user_id"} & row.keys()


def test_models_and_versions_round_trip(anna, registry, name):
    run_id = anna.run()
    anna.version(name, source="s3://m/1", run_id=run_id, tags=[{"key": "a", "value": "b"}])
    anna.version(name)
    (model,) = find_models(registry, name)
    assert model == registry.model(name)
    first, second = registry.versions_of(name)
    assert (first.number, second.number) == (1, 2)
    assert (first.source, first.run_id, first.tags) == ("s3://m/1", run_id, {"a": "b"})
    assert first.status == "READY"
    assert first == registry.version(name, 1)


def test_versions_are_ordered_by_name_and_number(anna, registry, name):
    for _ in range(11):
        anna.version(name)
    keys = [key for page in registry.version_pages() for key in page.keys]
    assert [number for item, number in keys if item == name] == list(range(1, 12))
    for page in registry.version_pages():  # models and prompts are on separate pages
        assert list(page.keys) == sorted(page.keys)


def test_pagination_follows_page_tokens(anna, registry, name, monkeypatch):
    monkeypatch.setattr("models_registry.clients.registries.mlflow.client.VERSIONS_PER_PAGE", 2)
    for _ in range(5):
        anna.version(name)
    assert [item.number for item in registry.versions_of(name)] == [1, 2, 3, 4, 5]


@only_open_source
def test_page_token_encodes_only_the_offset(anna, name):
    for _ in range(3):
        anna.version(name)
    params = {"filter": f'name="{name}"', "max_results": 2}
    first = anna.call("GET", "model-versions/search", **params)
    assert first["next_page_token"] == build_page_token(2)
    beyond = anna.call("GET", "model-versions/search", **params, page_token=build_page_token(100))
    assert beyond == {}


@except_databricks
def test_concurrently_fetched_pages_are_in_order(anna, registry, name, monkeypatch):
    for _ in range(9):
        anna.version(name)
    all_keys = [key for page in registry.version_pages() for key in page.keys]
    size = len(all_keys) // 5 + 1
    monkeypatch.setattr("models_registry.clients.registries.mlflow.client.VERSIONS_PER_PAGE", size)
    for expected_rows in (0, size + 1, len(all_keys), 2 * len(all_keys)):
        pages = registry.version_pages(expected_rows)
        assert [key for page in pages for key in page.keys] == all_keys


def test_aliases_appear_on_model_but_not_in_version_search(anna, registry, name):
    anna.version(name)
    anna.version(name)
    anna.alias(name, "champion", 2)
    assert registry.model(name).aliases == {"champion": 2}
    (model,) = find_models(registry, name)
    assert model.aliases == {"champion": 2}
    rows = anna.call("GET", "model-versions/search", filter=f'name="{name}"')["model_versions"]
    assert not [row for row in rows if row.get("aliases")]


@only_open_source
def test_tag_or_alias_does_not_change_last_updated_timestamp(anna, name):
    anna.version(name)

    def changed_at():
        row = anna.call("GET", "model-versions/get", name=name, version="1")["model_version"]
        return row["last_updated_timestamp"]

    before = changed_at()
    anna.tag(name, 1, "reviewed", "yes")
    anna.alias(name, "champion", 1)
    assert changed_at() == before


def test_tag_changes_version_fingerprint_and_alias_changes_model_fingerprint(anna, registry, name):
    anna.version(name)
    model, version = registry.model(name), registry.version(name, 1)
    anna.tag(name, 1, "reviewed", "yes")
    assert registry.version(name, 1).fingerprint != version.fingerprint
    assert registry.model(name).fingerprint == model.fingerprint
    anna.alias(name, "champion", 1)
    assert registry.model(name).fingerprint != model.fingerprint


def test_deleting_version_also_removes_its_alias(anna, registry, name):
    anna.version(name)
    anna.version(name)
    anna.alias(name, "champion", 1)
    anna.delete_version(name, 1)
    assert registry.version(name, 1) is None
    assert [item.number for item in registry.versions_of(name)] == [2]
    assert registry.model(name).aliases == {}
    assert anna.version(name) == 3  # Version numbers are not reused.


def test_measurements_include_run_dataset_and_parameters(anna, registry):
    own, other = anna.run(finished=False, params={"seed": 1, "C": 1}), anna.run(finished=False)
    model_id, sibling = anna.logged_model(own, C="0.5"), anna.logged_model(own)
    assert registry.measurements(own, model_id).metrics == []
    anna.measure(own, model_id, ("auc", 0.8, 1))
    anna.measure(own, sibling, ("auc", 0.9, 2), ("f1", 0.9, 2))
    anna.measure(other, model_id, ("auc", 0.75, 2), dataset=("holdout", "c4cf349b"))
    found = registry.measurements(own, model_id)
    assert [{**row, "at": 0} for row in found.metrics] == [
        {"key": "auc", "value": 0.8, "step": 1, "at": 0},
        {"key": "auc", "value": 0.75, "step": 2, "at": 0, "run": other}
        | {"dataset": "holdout", "dataset_digest": "c4cf349b"},
    ]
    assert found.parameters == {"seed": "1", "C": "0.5"}
    assert found.remarks[0].startswith("The run also has f1, but not for this model.")
    assert registry.measurements("", f"m-{uuid.uuid4().hex}") is None


def test_measurements_distinguish_nan_from_zero(anna, registry):
    run_id = anna.run(finished=False)
    model_id = anna.logged_model(run_id)
    anna.measure(run_id, model_id, ("auc", "NaN", 0), ("errors", 0, 0), ("loss", 0, 0))
    anna.measure(run_id, anna.logged_model(run_id), ("errors", 7, 1))
    metrics = registry.measurements(run_id, model_id).metrics
    assert {row["key"]: row.get("said", row["value"]) for row in metrics} == {
        "auc": "NaN",
        "errors": 0,
        "loss": 0,
    }


def test_missing_objects_return_empty_results(anna, registry, name):
    assert registry.model(f"{name}_not") is None
    assert registry.version(name, 7) is None
    assert registry.versions_of(f"{name}_not") == []
    assert registry.runs([uuid.uuid4().hex]) == {}
    assert registry.runs([uuid.uuid4().hex for _ in range(20)]) == {}


def test_renamed_model_keeps_creation_time_and_versions(anna, registry, name):
    anna.version(name)
    before = registry.model(name)
    anna.rename(name, f"{name}_new")
    after = registry.model(f"{name}_new")
    assert after.created_at == before.created_at
    assert registry.model(name) is None
    assert registry.version(f"{name}_new", 1).model == f"{name}_new"


def test_recreated_model_has_later_creation_time(anna, registry, name):
    before = registry.model(name)
    anna.delete_model(name)
    assert registry.model(name) is None
    anna.model(name)
    assert registry.model(name).created_at > before.created_at


@except_databricks
def test_version_includes_stage(anna, registry, name):
    anna.version(name)
    anna.stage(name, 1, "Production")
    assert registry.version(name, 1).stage == "Production"


def test_single_and_batch_run_lookups_agree(anna, registry):
    facts = {
        "tags": {"mlflow.source.git.commit": "4f1c"},
        "params": {"C": 0.5},
        "metrics": [("auc", 0.7, 0), ("auc", 0.9, 2), ("bad", "NaN", 0), ("inf", "Infinity", 0)],
        "datasets": [DATASET],
        "run_name": "first",
    }
    ids = [anna.run(**facts), *(anna.run() for _ in range(9))]
    single, many = registry.runs(ids[:1]), registry.runs(ids)
    assert many.keys() == set(ids)
    run = many[ids[0]]
    assert run == single[ids[0]]
    assert (run.name, run.user, run.status) == ("first", "anna", "FINISHED")
    assert run.parameters == {"C": "0.5"}
    assert run.tags["mlflow.source.git.commit"] == "4f1c"
    metrics = {
        metric["key"]: (metric["value"], metric.get("said"), metric["step"])
        for metric in run.metrics
    }
    assert metrics == {
        "auc": (0.9, None, 2),
        "bad": (None, "NaN", 0),
        "inf": (None, "Infinity", 0),
    }
    (dataset,) = run.datasets
    assert (dataset["digest"], dataset["strength"], dataset["context"]) == (
        "c4cf349b",
        "weak",
        "training",
    )


def upload_model(anna, folder, content):
    anna.file(f"{folder}/MLmodel", b"flavors: {}")
    anna.file(f"{folder}/data/weights ü.bin", content)


def version_location(registry, name, number=1, **ids):
    return VersionLocation(name, number, registry.download_uri(name, number), **ids)


@pytest.mark.parametrize("lookup", ["by its path", "by its run", "by its logged model"])
def test_files_are_listed_recursively_and_read_unchanged(anna, registry, name, lookup, monkeypatch):
    if lookup != "by its path":
        monkeypatch.setattr(
            "models_registry.clients.registries.mlflow.files.is_hosted_by_mlflow", lambda uri: False
        )
    run_id, content = anna.run(finished=False), bytes(range(256)) * 5000
    if lookup == "by its logged model":
        model_id = anna.logged_model(run_id)
        upload_model(anna, f"0/models/{model_id}/artifacts", content)
        anna.version(name, source=f"models:/{model_id}", run_id=run_id, model_id=model_id)
        version = version_location(registry, name, model_id=model_id)
    else:
        upload_model(anna, f"0/{run_id}/artifacts/model", content)
        source = f"mlflow-artifacts:/0/{run_id}/artifacts/model"
        anna.version(name, source=source, run_id=run_id)
        version = version_location(registry, name, run_id=run_id if lookup == "by its run" else "")
    assert registry.keeps(version.uri)
    file_sizes = [(file.path, file.size) for file in registry.files(version)]
    assert file_sizes == [("MLmodel", 11), ("data/weights ü.bin", len(content))]
    assert b"".join(registry.read(version, "data/weights ü.bin")) == content
    with pytest.raises(RegistryError):
        list(registry.read(version, "nothing"))


@except_databricks
def test_version_without_files_has_empty_file_list(anna, registry, name):
    run_id = anna.run()
    anna.version(name, source=f"mlflow-artifacts:/0/{run_id}/artifacts/none", run_id=run_id)
    assert registry.files(version_location(registry, name, run_id=run_id)) == []


def test_alias_can_be_set_and_moved(anna, registry, name):
    anna.version(name)
    anna.version(name)
    registry.set_alias(name, "champion", 1)
    registry.set_alias(name, "champion", 2)
    assert registry.model(name).aliases == {"champion": 2}


def test_alias_for_deleted_version_is_rejected(anna, registry, name):
    anna.version(name)
    anna.delete_version(name, 1)
    with pytest.raises(
        RegistryRejected, match=r"Version 1 of .* no longer exists|not show version 1"
    ):
        registry.set_alias(name, "champion", 1)


@pytest.mark.parametrize("invalid_name", ["credit/risk", "credit:risk"])
def test_names_with_slash_or_colon_are_rejected(anna, invalid_name):
    with pytest.raises(httpx.HTTPStatusError):
        anna.model(invalid_name)


@pytest.mark.parametrize("part", ["it's", 'a "b"', "模型", "a  b", "50%", "a&b=c", "a+b", "a\\b"])
@except_databricks
def test_names_with_special_characters_can_be_looked_up(anna, registry, part):
    name = f"{part} {uuid.uuid4().hex[:8]}"
    anna.model(name)
    anna.version(name)
    assert registry.model(name).name == name
    assert [item.number for item in registry.versions_of(name)] == [1]
    assert registry.version(name, 1).model == name
