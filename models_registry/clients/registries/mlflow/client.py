"""The client for the open source MLflow server."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from typing import Any, Final

from django.conf import settings

from models_registry.clients.base import (
    PlotListing,
    RegistryError,
    RegistryObjectNotVisible,
    RegistryRejected,
    RegistryUnavailable,
    RemoteFile,
    RemoteModel,
    RemotePlot,
    RemoteRun,
    RemoteVersion,
    VersionLocation,
)
from models_registry.clients.evaluations import PromptEvaluation, ScoredRows
from models_registry.clients.naming import IS_PROMPT_TAG
from models_registry.clients.registries.mlflow.authentication import Authentication
from models_registry.clients.registries.mlflow.evaluations import (
    read_scored_rows,
    search_evaluations,
)
from models_registry.clients.registries.mlflow.files import (
    is_hosted_by_mlflow,
    list_run_files,
    list_version_files,
    read_file,
)
from models_registry.clients.registries.mlflow.fingerprints import fetch_fingerprints
from models_registry.clients.registries.mlflow.limits import LIMITS, WORKSPACES, Limit
from models_registry.clients.registries.mlflow.paging import (
    iter_pages,
    iter_pages_concurrently,
)
from models_registry.clients.registries.mlflow.parsing import (
    is_safe_id,
    parse_json_object,
    parse_model,
    parse_model_version,
    parse_run,
)
from models_registry.clients.registries.mlflow.plots import MAX_RUNS, list_plots
from models_registry.clients.registries.mlflow.tracking import TrackingClient
from models_registry.clients.registries.mlflow.transport import Transport
from models_registry.clients.values import get_object_list, to_int, to_text

MODELS_PER_PAGE: Final = 1000
"""MLflow's maximum (SEARCH_REGISTERED_MODEL_MAX_RESULTS_THRESHOLD)."""
VERSIONS_PER_PAGE: Final = 2_500
"""Well below MLflow's maximum of 200,000, so that its workers can build pages in parallel."""
MODEL_VERSIONS_PER_PAGE: Final = 10_000
RUNS_PER_CALL: Final = 200
MAX_INDIVIDUAL_RUN_FETCHES: Final = 8
"""Up to this many runs are fetched individually. Larger sets use the search endpoint."""
# Searches return either models or prompts (_is_querying_prompt in MLflow's sqlalchemy_store.py).
PROMPTS_FILTER: Final = f"tags.`{IS_PROMPT_TAG}` = 'true'"
# With this order, rows added during a listing appear later or twice but are never skipped.
_VERSION_ORDER: Final = ["name ASC", "version_number ASC"]


def connect(tracking_url: str, secret: str, workspace: str = "") -> MlflowRegistry:
    """Return a client for the URL. ``secret`` is a token, ``user:password`` or empty."""
    host, ca_file = tracking_url.rstrip("/"), settings.MLFLOW_CA_FILE
    client = MlflowRegistry(Transport(host, Authentication(secret), ca_file, workspace))
    client.transport.check_retry_after()
    # An older server ignores the header, and would serve its models under any workspace name.
    if workspace and not client.has_feature(WORKSPACES):
        raise RegistryRejected(
            f"Cannot use the workspace {workspace}, because this MLflow server does not report "
            "that it has workspaces. Clear the workspace in the registry's settings."
        )
    return client


@dataclass(frozen=True)
class MlflowVersionPage:
    """One response from ``model-versions/search``."""

    document: dict[str, Any]
    digest: str

    @cached_property
    def versions(self) -> Sequence[RemoteVersion]:
        return [
            parse_model_version(row) for row in get_object_list(self.document, "model_versions")
        ]

    @cached_property
    def keys(self) -> Sequence[tuple[str, int]]:
        """The model name and number of each version."""
        rows = get_object_list(self.document, "model_versions")
        return [(to_text(row.get("name")), to_int(row.get("version")) or 0) for row in rows]


class MlflowRegistry(TrackingClient):
    """Implements ``ModelRegistry`` and ``LimitDetector`` with MLflow's REST API."""

    def list_names(self) -> list[str]:
        """Return the names on the first page of models, and of prompts."""
        params = {"max_results": MODELS_PER_PAGE, "order_by": ["name ASC"]}
        names = []
        for query in (params, {**params, "filter": PROMPTS_FILTER}):
            page = self.api.build_page_fetcher("registered-models/search", query)("")
            rows = get_object_list(page.document, "registered_models")
            names += [to_text(row.get("name")) for row in rows]
        return names

    def model_pages(self) -> Iterator[Sequence[RemoteModel]]:
        """Yield all registered models and then all prompts, aliases included."""
        try:
            yield from self._list_models()
        except RegistryObjectNotVisible:
            self.check_limits()
            raise

    def check_limits(self) -> None:
        """Raise ``RegistryRejected`` if the server has Unity Catalog, or no workspace was chosen."""
        if message := self._describe_limits(LIMITS):
            raise RegistryRejected(message)

    def describe_skipped_models(self) -> str:
        """Return a warning if the server has workspaces and none was chosen."""
        return self._describe_limits([WORKSPACES])

    def has_feature(self, limit: Limit) -> bool:
        try:
            body = self.transport.get(limit.path, {"max_results": 1})
        except RegistryObjectNotVisible:  # most servers lack the endpoint
            return False
        return bool(parse_json_object(body or b"{}", limit.path).get(limit.key))

    def _describe_limits(self, limits: Sequence[Limit]) -> str:
        for limit in () if self.transport.workspace else limits:
            with suppress(RegistryError):
                if self.has_feature(limit):
                    return limit.message
        return ""

    def _list_models(self) -> Iterator[Sequence[RemoteModel]]:
        params = {"max_results": MODELS_PER_PAGE, "order_by": ["name ASC"]}
        for query in (params, {**params, "filter": PROMPTS_FILTER}):
            for response in iter_pages(
                self.api.build_page_fetcher("registered-models/search", query)
            ):
                rows = get_object_list(response.document, "registered_models")
                if rows or query is params:
                    yield [parse_model(row) for row in rows]

    def model(self, name: str) -> RemoteModel | None:
        """Return a registered model, or None if it does not exist."""
        row = self.api.get_object("registered-models/get", {"name": name}, "registered_model")
        return None if row is None else parse_model(row)

    def version_pages(self, expected_count: int = 0) -> Iterator[MlflowVersionPage]:
        """Yield all versions of models and then of prompts, each ordered by name and number.

        Raises:
            RegistryUnavailable: Pagination does not terminate.
        """
        params = {"max_results": VERSIONS_PER_PAGE, "order_by": _VERSION_ORDER}
        ask = self.api.build_page_fetcher("model-versions/search", params)
        ask_prompts = self.api.build_page_fetcher(
            "model-versions/search", {**params, "filter": PROMPTS_FILTER}
        )
        for response in chain(
            iter_pages_concurrently(ask, size=VERSIONS_PER_PAGE, about=expected_count),
            (page for page in iter_pages(ask_prompts) if page.document),
        ):
            page = MlflowVersionPage(response.document, response.digest)
            if response.token and not page.keys:
                raise RegistryUnavailable(
                    "MLflow pagination does not terminate: an empty page has a next page token."
                )
            yield page

    def versions_of(self, name: str) -> list[RemoteVersion]:
        if '"' in name:  # MLflow filters cannot escape a double quote
            pages = self.version_pages()
            return [version for page in pages for version in page.versions if version.model == name]
        by_name = f'name="{name}"'
        return self._search_versions(by_name) or self._search_versions(
            f"{by_name} AND {PROMPTS_FILTER}"
        )

    def _search_versions(self, condition: str) -> list[RemoteVersion]:
        params = {
            "max_results": MODEL_VERSIONS_PER_PAGE,
            "order_by": _VERSION_ORDER,
            "filter": condition,
        }
        rows = self.api.iter_rows("model-versions/search", params, "model_versions")
        return list(map(parse_model_version, rows))

    def version(self, name: str, number: int) -> RemoteVersion | None:
        """Return a version, or None if it does not exist."""
        params = {"name": name, "version": str(number)}
        row = self.api.get_object("model-versions/get", params, "model_version")
        return None if row is None else parse_model_version(row)

    def runs(self, ids: Sequence[str]) -> dict[str, RemoteRun]:
        """Return runs by ID, omitting those in experiments that the account cannot read."""
        run_ids = sorted({run_id for run_id in ids if is_safe_id(run_id)})
        if len(run_ids) <= MAX_INDIVIDUAL_RUN_FETCHES:
            return {run_id: run for run_id in run_ids if (run := self.run(run_id))}
        experiments = self._list_experiment_ids()
        runs_by_id: dict[str, RemoteRun] = {}
        for start in range(0, len(run_ids) if experiments else 0, RUNS_PER_CALL):
            runs_by_id |= self._search_runs(run_ids[start : start + RUNS_PER_CALL], experiments)
        return runs_by_id

    def plots(self, run_id: str, model_id: str, *, is_run_shared: bool) -> PlotListing:
        """List the plots that belong to one model."""
        return list_plots(self, run_id, model_id, is_run_shared=is_run_shared)

    def run_files(self, run_id: str) -> tuple[list[RemoteFile], bool]:
        """Return a run's files outside of model folders, and whether every folder was listed."""
        return list_run_files(self.transport, run_id)

    def evaluation_runs(self, model_id: str) -> list[RemoteRun]:
        """Return the newest runs in which ``mlflow.models.evaluate`` evaluated the model."""
        params = {
            "experiment_ids": self._list_experiment_ids(),
            "filter": f"tags.`mlflow.datasets` LIKE '%{model_id}%'",
            "max_results": MAX_RUNS + 1,
        }
        page = self.api.build_page_fetcher("runs/search", params, post=True)("")
        return list(map(parse_run, get_object_list(page.document, "runs")))

    def prompt_evaluations(self, name: str) -> list[PromptEvaluation]:
        return search_evaluations(self.transport, name, self._list_experiment_ids())

    def scored_rows(self, run: RemoteRun) -> ScoredRows:
        return read_scored_rows(self.transport, run)

    def read_plot(self, plot: RemotePlot) -> Iterator[bytes]:
        yield from self.transport.stream(
            "/get-artifact", {"run_id": plot.run_id, "path": plot.file}
        )

    def download_uri(self, name: str, number: int) -> str:
        """Return the URI of a version's files, or an empty string if MLflow has none."""
        params = {"name": name, "version": str(number)}
        document = self.api.get("model-versions/get-download-uri", params)
        return to_text((document or {}).get("artifact_uri"))

    def keeps(self, uri: str) -> bool:
        """Return whether MLflow hosts the files itself."""
        return is_hosted_by_mlflow(uri)

    def files(self, version: VersionLocation) -> list[RemoteFile]:
        """List a version's files in any artifact store."""
        return list_version_files(self.transport, version)

    def fingerprints(
        self, version: VersionLocation, files: Sequence[RemoteFile], known: Mapping[str, str]
    ) -> Iterator[tuple[str, str]]:
        """Yield the path and ETag of each file, if the artifact store has ETags."""
        return fetch_fingerprints(self.transport, version, files, known)

    def read(self, version: VersionLocation, path: str) -> Iterator[bytes]:
        """Stream the content of a file."""
        yield from read_file(self.transport, version, path)

    def set_alias(self, name: str, alias: str, number: int) -> None:
        """Point the alias at the version.

        Raises:
            RegistryRejected: The version no longer exists.
        """
        body = {"name": name, "alias": alias, "version": str(number)}
        if not self.api.post("registered-models/alias", body):
            raise RegistryRejected(f"Version {number} of {name} no longer exists in MLflow.")

    def delete_alias(self, name: str, alias: str) -> None:
        """Remove the alias, if it is set."""
        self.api.delete("registered-models/alias", {"name": name, "alias": alias})

    def set_version_tag(self, name: str, number: int, key: str, value: str) -> None:
        """Set a tag on the version, if it still exists."""
        body = {"name": name, "version": str(number), "key": key, "value": value}
        self.api.post("model-versions/set-tag", body)

    def _search_runs(self, ids: Sequence[str], experiments: list[str]) -> dict[str, RemoteRun]:
        quoted = ",".join(f"'{run_id}'" for run_id in ids)
        params = {
            "experiment_ids": experiments,
            "filter": f"attributes.run_id IN ({quoted})",
            "run_view_type": "ALL",
            "max_results": len(ids),
        }
        runs = map(parse_run, self.api.iter_rows("runs/search", params, "runs", post=True))
        return {run.run_id: run for run in runs}

    def _list_experiment_ids(self) -> list[str]:
        params = {"max_results": 10_000, "view_type": "ALL"}
        rows = self.api.iter_rows("experiments/search", params, "experiments")
        return [to_text(row.get("experiment_id")) for row in rows]
