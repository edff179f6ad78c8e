"""The client for models in Unity Catalog.

Source: ``store/_unity_catalog/registry/rest_store.py`` in MLflow 3.19. Its lists are unordered and may
have empty pages, and searches return no aliases or tags.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any, Final
from urllib.parse import quote

from common.text_lists import join_first
from models_registry.clients.base import (
    AccessDenied,
    CredentialsRejected,
    PrivilegeReport,
    RegistryObjectNotVisible,
    RegistryRejected,
    RemoteFile,
    RemoteMeasurements,
    RemoteModel,
    RemoteRun,
    RemoteVersion,
    VersionLocation,
)
from models_registry.clients.naming import split_patterns
from models_registry.clients.per_model import ModelVersions, PerModelRegistry
from models_registry.clients.registries.mlflow.api import Api
from models_registry.clients.registries.mlflow.attribution import select_latest_values
from models_registry.clients.registries.mlflow.databricks import files, tags
from models_registry.clients.registries.mlflow.databricks.authentication import PrivilegeMissing
from models_registry.clients.registries.mlflow.databricks.privileges import check_privileges
from models_registry.clients.registries.mlflow.databricks.versions import find_unchanged_versions
from models_registry.clients.registries.mlflow.paging import iter_pages
from models_registry.clients.registries.mlflow.parsing import (
    parse_metric,
    parse_model,
    parse_model_version,
)
from models_registry.clients.registries.mlflow.tracking import TrackingClient
from models_registry.clients.registries.mlflow.transport import Transport
from models_registry.clients.values import get_object_list, to_text
from models_registry.hooks import VERSIONS_IN_USE
from models_registry.models import Registry
from models_registry.models.managed_service import LOWERCASE_ALIAS_ERROR

ROWS_PER_PAGE: Final = 1000
REQUESTS_PER_BATCH: Final = 100
"""A sync renews its lease after this many versions were requested one by one."""
UNCHECKED_METRICS: Final = (
    "The run cannot be read, so the latest values come from Unity Catalog. If the run logged several "
    "models, some may belong to another one."
)
_MODEL_NAME: Final = re.compile(r"[^./\s]+\.[^./\s]+\.[^./\s]+")
_SYSTEM_CATALOG: Final = "system."
"""Has Databricks' own foundation models, which every account can list."""


class UnityCatalogRegistry(PerModelRegistry):
    """Implements ``AliasRegistry``, ``MeasurementSource`` and ``LimitDetector``."""

    def __init__(self, registry: Registry, transport: Transport) -> None:
        super().__init__(registry)
        self.transport = transport
        self.tracking = TrackingClient(transport, reads_deleted=False)
        self.api = Api(transport, "/api/2.0/mlflow/unity-catalog")
        self.catalog = Api(transport, "/api/2.1/unity-catalog")
        self.skipped: dict[str, str] = {}
        """The listed models and versions that could not be read, with the errors."""

    def fetch_metastore_id(self) -> str:
        try:
            assignment = self.catalog.get("current-metastore-assignment", {})
        except CredentialsRejected:
            raise
        except RegistryRejected:
            return ""
        return to_text((assignment or {}).get("metastore_id"))[:100]

    def require_same_metastore(self) -> None:
        """Another metastore has other models, or those whose aliases another project owns."""
        known = self.registry.metastore_id
        if known and self.fetch_metastore_id() not in {"", known}:
            raise RegistryRejected(
                "The workspace now uses another Unity Catalog metastore. Enter a workspace that has "
                "the earlier one, or disable this registry and add a new one."
            )

    def list_names(self) -> list[str]:
        params = {"max_results": ROWS_PER_PAGE}
        rows = self.api.iter_rows("registered-models/search", params, "registered_models")
        names = [to_text(row.get("name")) for row in rows]
        patterns = split_patterns(self.registry.model_patterns)
        if any(pattern.startswith(_SYSTEM_CATALOG) for pattern in patterns):
            return names
        return [name for name in names if not name.startswith(_SYSTEM_CATALOG)]

    def model_pages(self) -> Iterator[Sequence[RemoteModel]]:
        """Yield the matching models. One that cannot be read does not stop the others."""
        for name in self.list_matching_names():
            try:
                model = self.model(name)
            except RegistryObjectNotVisible as error:
                self.skipped[name] = error.sentence
                continue
            if model is not None:
                yield [model]

    def model(self, name: str) -> RemoteModel | None:
        """A model is also reported missing if its catalog is hidden from the workspace."""
        if not _MODEL_NAME.fullmatch(name):
            return None
        row = self.api.get_object("registered-models/get", {"name": name}, "registered_model")
        if row is not None:
            return parse_model(row)
        schema = name.rpartition(".")[0]
        if self.catalog.get(f"schemas/{quote(schema, safe='')}", {}) is None:
            raise RegistryObjectNotVisible(f"Databricks does not show the schema {schema}.")
        return None

    def version_pages(self, about: int = 0) -> Iterator[ModelVersions]:
        for name in self.list_matching_names():
            if name not in self.skipped:
                yield from map(ModelVersions, self._iter_version_batches(name))

    def versions_of(self, name: str) -> list[RemoteVersion]:
        """Return the versions. Old ones that are not in use have the tags that were last read."""
        return [version for batch in self._iter_version_batches(name) for version in batch]

    def version(self, name: str, number: int) -> RemoteVersion | None:
        row = self._get_version_row(name, number)
        if row is None:
            self.model(name)  # raises if the whole model is hidden
            return None
        version = parse_model_version(row)
        return replace(version, tags=tags.decode_tags(version.tags))

    def runs(self, ids: Sequence[str]) -> dict[str, RemoteRun]:
        """Request each run, because Databricks does not document a search by ID."""
        return {run_id: run for run_id in sorted(set(ids)) if (run := self.tracking.run(run_id))}

    def measurements(self, run_id: str, model_id: str) -> RemoteMeasurements | None:
        return self.tracking.measurements(run_id, model_id)

    def version_measurements(
        self, name: str, number: int, model_id: str
    ) -> RemoteMeasurements | None:
        row = self._get_version_row(name, number)
        if row is None or to_text(row.get("model_id")) != model_id:
            return None
        metrics = [
            parse_metric(metric) | {"run": to_text(metric.get("run_id"))}
            for metric in get_object_list(row, "model_metrics")
        ]
        parameters = {
            to_text(pair.get("name")): to_text(pair.get("value"))
            for pair in get_object_list(row, "model_params")
        }
        if not metrics and not parameters:
            return None
        return RemoteMeasurements(select_latest_values(metrics), parameters, [UNCHECKED_METRICS])

    def require_run_access(self, run_id: str) -> None:
        try:
            self.tracking.api.get("runs/get", {"run_id": run_id})
        except PrivilegeMissing as error:
            raise AccessDenied(
                f"The account needs CAN READ on the run's experiment. {error.sentence}"
            ) from error

    def download_uri(self, name: str, number: int) -> str:
        """Registration copies the files, and only Databricks can grant access to the copy."""
        return f"models:/{name}/{number}"

    def files(self, version: VersionLocation) -> list[RemoteFile]:
        return files.list_files(self.transport, version)

    def read(self, version: VersionLocation, path: str) -> Iterator[bytes]:
        return files.read_file(self.transport, version, path)

    def set_alias(self, name: str, alias: str, number: int) -> None:
        _require_lowercase(alias)
        body = {"name": name, "alias": alias, "version": str(number)}
        if not self.api.post("registered-models/alias", body):
            raise RegistryRejected(f"Unity Catalog does not show version {number} of {name}.")

    def delete_alias(self, name: str, alias: str) -> None:
        _require_lowercase(alias)
        self.api.delete("registered-models/alias", {"name": name, "alias": alias})

    def set_version_tag(self, name: str, number: int, key: str, value: str) -> None:
        tag = {"key": tags.encode_key(key), "value": value[: tags.MAX_VALUE_LENGTH]}
        self.api.post("model-versions/set-tag", {"name": name, "version": str(number), **tag})

    def check_privileges(self) -> PrivilegeReport:
        return check_privileges(self)

    def check_limits(self) -> None:
        """Raise ``RegistryRejected`` if the models were listed but could not be read."""
        if self.skipped:
            raise RegistryRejected(self.describe_skipped_models())

    def describe_skipped_models(self) -> str:
        if not self.skipped:
            return ""
        names = sorted(self.skipped)
        return (
            f"Cannot read {join_first(names)}. The account needs USE CATALOG, USE SCHEMA and "
            f"EXECUTE. {self.skipped[names[0]]}"
        )

    def search_versions(self, name: str) -> list[RemoteVersion]:
        """Return the finished versions in order, without tags. The others' files may be incomplete."""
        if "'" in name:
            raise RegistryObjectNotVisible("A name with an apostrophe cannot be searched for.")
        params = {"filter": f"name='{name}'", "max_results": ROWS_PER_PAGE}
        fetch = self.api.build_page_fetcher("model-versions/search", params, missing_ok=True)
        by_number = {}
        for page in iter_pages(fetch):
            for version in map(
                parse_model_version, get_object_list(page.document, "model_versions")
            ):
                if version.status == "READY":
                    by_number[version.number] = version
        return [by_number[number] for number in sorted(by_number)]

    def _iter_version_batches(self, name: str) -> Iterator[list[RemoteVersion]]:
        try:
            listed = self.search_versions(name)
        except RegistryObjectNotVisible as error:
            self.skipped[name] = error.sentence
            return
        unchanged = find_unchanged_versions(self.registry, name, listed, self._versions_in_use)
        batch: list[RemoteVersion] = []
        requests = 0
        for number in (version.number for version in listed):
            if number in unchanged:
                batch.append(unchanged[number])
                continue
            if version := self._get_readable_version(name, number):
                batch.append(version)
            requests += 1
            if requests % REQUESTS_PER_BATCH == 0:
                yield batch
                batch = []
        yield batch

    def _get_readable_version(self, name: str, number: int) -> RemoteVersion | None:
        try:
            return self.version(name, number)
        except RegistryObjectNotVisible as error:
            self.skipped[f"{name} {number}"] = error.sentence
            return None

    def _get_version_row(self, name: str, number: int) -> dict[str, Any] | None:
        params = {"name": name, "version": str(number)}
        return self.api.get_object("model-versions/get", params, "model_version")

    @cached_property
    def _versions_in_use(self) -> set[int]:
        return VERSIONS_IN_USE.load()(self.registry.project_id)


def _require_lowercase(alias: str) -> None:
    """Unity Catalog would move the lowercase alias, which may be another environment's."""
    if alias != alias.lower():
        raise RegistryRejected(LOWERCASE_ALIAS_ERROR)
