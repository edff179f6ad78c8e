"""MLflow registry client. Only workers import it, because the SDK takes a second and 70 MB to load."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from hashlib import blake2b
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
    RemoteMeasurements,
    RemoteModel,
    RemotePlot,
    RemoteRun,
    RemoteVersion,
    VersionLocation,
)
from models_registry.clients.evaluations import PromptEvaluation, ScoredRows
from models_registry.clients.metrics import Metric
from models_registry.clients.registries.mlflow.attribution import LoggedModel, parse_logged_model
from models_registry.clients.registries.mlflow.evaluations import (
    read_scored_rows,
    search_evaluations,
)
from models_registry.clients.registries.mlflow.files import (
    is_hosted_by_mlflow,
    list_version_files,
    read_file,
)
from models_registry.clients.registries.mlflow.fingerprints import fetch_fingerprints
from models_registry.clients.registries.mlflow.limits import LIMITS, WORKSPACES, Limit
from models_registry.clients.registries.mlflow.measurements import read_measurements
from models_registry.clients.registries.mlflow.names import MODELS_PER_PAGE, PROMPTS_FILTER
from models_registry.clients.registries.mlflow.paging import (
    ListPage,
    PageFetcher,
    iter_pages,
    iter_pages_concurrently,
)
from models_registry.clients.registries.mlflow.parsing import (
    is_safe_id,
    parse_json_object,
    parse_metric,
    parse_model,
    parse_model_version,
    parse_run,
)
from models_registry.clients.registries.mlflow.plots import MAX_RUNS, list_plots
from models_registry.clients.registries.mlflow.transport import Transport
from models_registry.clients.values import get_object_list, to_int, to_text

VERSIONS_PER_PAGE: Final = 2_500
"""Well below MLflow's maximum of 200,000, so that its workers can build pages in parallel."""
MODEL_VERSIONS_PER_PAGE: Final = 10_000
METRICS_PER_PAGE: Final = 25_000
"""As in MLflow's client. Without a size, 3.4 to 3.13 return no values (mlflow/mlflow#23916)."""
MAX_METRIC_VALUES: Final = 2_000_000
RUNS_PER_CALL: Final = 200
MAX_INDIVIDUAL_RUN_FETCHES: Final = 8
"""Up to this many runs are fetched individually. Larger sets use the search endpoint."""
_API: Final = "/api/2.0/mlflow"
# With this order, rows added during a listing appear later or twice but are never skipped.
_VERSION_ORDER: Final = ["name ASC", "version_number ASC"]


def connect(tracking_url: str, secret: str, workspace: str = "") -> "MlflowRegistry":
    """Return a client for the URL. ``secret`` is a token, ``user:password`` or empty."""
    user, colon, password = secret.partition(":")
    user, token = (user, "") if colon else ("", secret)
    host, ca_file = tracking_url.rstrip("/"), settings.MLFLOW_CA_FILE
    client = MlflowRegistry(Transport(host, user, password, token, ca_file, workspace))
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


class MlflowRegistry:
    """Implements ``ModelRegistry`` and ``LimitDetector`` with MLflow's REST API."""

    def __init__(self, transport: Transport) -> None:
        self.transport = transport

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
            for response in iter_pages(self._build_page_fetcher("registered-models/search", query)):
                rows = get_object_list(response.document, "registered_models")
                if rows or query is params:
                    yield [parse_model(row) for row in rows]

    def model(self, name: str) -> RemoteModel | None:
        """Return a registered model, or None if it does not exist."""
        document = self._get_object("registered-models/get", {"name": name})
        return (
            parse_model(_require_object(document, "registered_model"))
            if document is not None
            else None
        )

    def version_pages(self, expected_count: int = 0) -> Iterator[MlflowVersionPage]:
        """Yield all versions of models and then of prompts, each ordered by name and number.

        Raises:
            RegistryUnavailable: Pagination does not terminate.
        """
        params = {"max_results": VERSIONS_PER_PAGE, "order_by": _VERSION_ORDER}
        ask = self._build_page_fetcher("model-versions/search", params)
        ask_prompts = self._build_page_fetcher(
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
        return [
            parse_model_version(row)
            for response in iter_pages(self._build_page_fetcher("model-versions/search", params))
            for row in get_object_list(response.document, "model_versions")
        ]

    def version(self, name: str, number: int) -> RemoteVersion | None:
        """Return a version, or None if it does not exist."""
        document = self._get_object("model-versions/get", {"name": name, "version": str(number)})
        return (
            parse_model_version(_require_object(document, "model_version"))
            if document is not None
            else None
        )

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

    def measurements(self, run_id: str, model_id: str) -> RemoteMeasurements | None:
        """Return the metrics and parameters that belong to one model."""
        return read_measurements(self, run_id, model_id)

    def plots(self, run_id: str, model_id: str, *, is_run_shared: bool) -> PlotListing:
        """List the plots that belong to one model."""
        return list_plots(self, self.transport, run_id, model_id, is_run_shared=is_run_shared)

    def evaluation_runs(self, model_id: str) -> list[RemoteRun]:
        """Return the newest runs in which ``mlflow.models.evaluate`` evaluated the model."""
        params = {
            "experiment_ids": self._list_experiment_ids(),
            "filter": f"tags.`mlflow.datasets` LIKE '%{model_id}%'",
            "max_results": MAX_RUNS + 1,
        }
        page = self._build_page_fetcher("runs/search", params, post=True)("")
        return list(map(parse_run, get_object_list(page.document, "runs")))

    def prompt_evaluations(self, name: str) -> list[PromptEvaluation]:
        return search_evaluations(self.transport, name, self._list_experiment_ids())

    def scored_rows(self, run: RemoteRun) -> ScoredRows:
        return read_scored_rows(self.transport, run)

    def read_plot(self, plot: RemotePlot) -> Iterator[bytes]:
        yield from self.transport.stream(
            "/get-artifact", {"run_id": plot.run_id, "path": plot.file}
        )

    def run(self, run_id: str) -> RemoteRun | None:
        """Return a run, or None if the account cannot see it."""
        row = is_safe_id(run_id) and self._get_visible("runs/get", {"run_id": run_id}, "run")
        return parse_run(row) if row else None

    def logged_model(self, model_id: str) -> LoggedModel | None:
        """Return a logged model, even a deleted one, or None if the account cannot see it."""
        params = {"allow_deleted": "true"}
        row = is_safe_id(model_id) and self._get_visible(
            f"logged-models/{model_id}", params, "model"
        )
        return parse_logged_model(row) if row else None

    def logged_models_of(self, run: RemoteRun) -> list[LoggedModel]:
        """Return the models that the run logged. Its outputs list only those from ``log_model``."""
        params = {
            "experiment_ids": [run.experiment_id],
            "filter": f"source_run_id = '{run.run_id}'",
        }
        pages = iter_pages(self._build_page_fetcher("logged-models/search", params, post=True))
        try:
            rows = [row for page in pages for row in get_object_list(page.document, "models")]
        except RegistryObjectNotVisible:
            return []
        return list(map(parse_logged_model, rows))

    def metric_history(self, run_id: str, key: str) -> list[Metric]:
        """Return every value of a run's metric, or nothing if the account cannot see the run."""
        params = {"run_id": run_id, "metric_key": key, "max_results": METRICS_PER_PAGE}
        fetch = self._build_page_fetcher("metrics/get-history", params, missing_ok=True)
        values: list[Metric] = []
        try:
            for page in iter_pages(fetch):
                values += map(parse_metric, get_object_list(page.document, "metrics"))
                if len(values) > MAX_METRIC_VALUES:
                    raise RegistryUnavailable(
                        f"The metric {key} exceeds the limit of {MAX_METRIC_VALUES} values."
                    )
        except RegistryObjectNotVisible:
            return []
        return values

    def download_uri(self, name: str, number: int) -> str:
        """Return the URI of a version's files, or an empty string if MLflow has none."""
        params = {"name": name, "version": str(number)}
        document = self._get_object("model-versions/get-download-uri", params)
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
        if self.transport.post(f"{_API}/registered-models/alias", body) is None:
            raise RegistryRejected(f"Version {number} of {name} no longer exists in MLflow.")

    def delete_alias(self, name: str, alias: str) -> None:
        """Remove the alias, if it is set."""
        self.transport.delete(f"{_API}/registered-models/alias", {"name": name, "alias": alias})

    def set_version_tag(self, name: str, number: int, key: str, value: str) -> None:
        """Set a tag on the version, if it still exists."""
        body = {"name": name, "version": str(number), "key": key, "value": value}
        self.transport.post(f"{_API}/model-versions/set-tag", body)

    def _build_page_fetcher(
        self, endpoint: str, params: dict[str, Any], *, post: bool = False, missing_ok: bool = False
    ) -> PageFetcher:
        """Return a function that fetches one page from a list endpoint."""
        send = self.transport.post if post else self.transport.get

        def ask(token: str) -> ListPage:
            raw = send(f"{_API}/{endpoint}", {**params, **({"page_token": token} if token else {})})
            if raw is None and missing_ok:
                return ListPage({}, "", "")
            if raw is None:
                raise RegistryRejected(f"MLflow does not support the endpoint {endpoint}.")
            document = parse_json_object(raw, endpoint)
            digest = blake2b(raw, digest_size=16).hexdigest()
            return ListPage(document, digest, to_text(document.get("next_page_token")))

        return ask

    def _get_object(self, endpoint: str, params: dict[str, str]) -> dict[str, Any] | None:
        raw = self.transport.get(f"{_API}/{endpoint}", params)
        return None if raw is None else parse_json_object(raw, endpoint)

    def _get_visible(
        self, endpoint: str, params: dict[str, str], key: str
    ) -> dict[str, Any] | None:
        try:
            document = self._get_object(endpoint, params)
        except RegistryObjectNotVisible:
            return None
        return None if document is None else _require_object(document, key)

    def _search_runs(self, ids: Sequence[str], experiments: list[str]) -> dict[str, RemoteRun]:
        quoted = ",".join(f"'{run_id}'" for run_id in ids)
        params = {
            "experiment_ids": experiments,
            "filter": f"attributes.run_id IN ({quoted})",
            "run_view_type": "ALL",
            "max_results": len(ids),
        }
        runs = [
            parse_run(row)
            for response in iter_pages(self._build_page_fetcher("runs/search", params, post=True))
            for row in get_object_list(response.document, "runs")
        ]
        return {run.run_id: run for run in runs}

    def _list_experiment_ids(self) -> list[str]:
        params = {"max_results": 10_000, "view_type": "ALL"}
        return [
            to_text(row.get("experiment_id"))
            for response in iter_pages(self._build_page_fetcher("experiments/search", params))
            for row in get_object_list(response.document, "experiments")
        ]


def _require_object(document: dict[str, Any] | None, key: str) -> dict[str, Any]:
    inner = (document or {}).get(key)
    if not isinstance(inner, dict):
        raise RegistryUnavailable(f"MLflow's response does not contain a {key.replace('_', ' ')}.")
    return inner
