"""MLflow registry client. Only workers import it, because the SDK takes a second and 70 MB to load."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from hashlib import blake2b
from typing import Any, Final

from django.conf import settings

from models_registry.clients.files import files_of, is_kept, read_file
from models_registry.clients.mlflow_json import (
    document_of,
    is_plain,
    listed,
    logged_metrics_of,
    model_of,
    run_of,
    text,
    version_of,
    whole,
)
from models_registry.clients.paging import Answer, Ask, one_by_one, several_at_once
from models_registry.clients.port import (
    FileSeen,
    ModelSeen,
    NotShown,
    RegistryRefused,
    RegistryUnavailable,
    RunSeen,
    StoredVersion,
    VersionSeen,
)
from models_registry.clients.transport import Transport

MODELS_PER_PAGE: Final = 1000
"""MLflow's maximum (SEARCH_REGISTERED_MODEL_MAX_RESULTS_THRESHOLD)."""
VERSIONS_PER_PAGE: Final = 2_500
"""Well below MLflow's maximum of 200,000, so that its workers can build pages in parallel."""
VERSIONS_OF_MODEL: Final = 10_000
RUNS_PER_CALL: Final = 200
ONE_BY_ONE: Final = 8
"""Up to this many runs are fetched individually. Larger sets use the search endpoint."""
_API: Final = "/api/2.0/mlflow"
# With this order, rows added during a listing appear later or twice but are never skipped.
_IN_ORDER: Final = ["name ASC", "version_number ASC"]


def connect(tracking_url: str, secret: str) -> "MlflowRegistry":
    """Return a client for the URL. ``secret`` is a token, ``user:password`` or empty."""
    user, colon, password = secret.partition(":")
    user, token = (user, "") if colon else ("", secret)
    host, ca_file = tracking_url.rstrip("/"), settings.MLFLOW_CA_FILE
    return MlflowRegistry(Transport(host, user, password, token, ca_file))


@dataclass(frozen=True)
class MlflowVersionPage:
    """One response from ``model-versions/search``."""

    document: dict[str, Any]
    digest: str

    @cached_property
    def versions(self) -> Sequence[VersionSeen]:
        """The parsed versions on this page."""
        return [version_of(row) for row in listed(self.document, "model_versions")]

    @cached_property
    def keys(self) -> Sequence[tuple[str, int]]:
        """The model name and number of each version."""
        rows = listed(self.document, "model_versions")
        return [(text(row.get("name")), whole(row.get("version")) or 0) for row in rows]


class MlflowRegistry:
    """Implements ``ModelRegistry`` with MLflow's REST API."""

    def __init__(self, transport: Transport) -> None:
        self.transport = transport

    def model_pages(self) -> Iterator[Sequence[ModelSeen]]:
        """Yield all registered models, aliases included."""
        params = {"max_results": MODELS_PER_PAGE, "order_by": ["name ASC"]}
        for response in one_by_one(self._asking("registered-models/search", params)):
            yield [model_of(row) for row in listed(response.document, "registered_models")]

    def model(self, name: str) -> ModelSeen | None:
        """Return a registered model, or None if it does not exist."""
        document = self._one("registered-models/get", {"name": name})
        return model_of(_member(document, "registered_model")) if document is not None else None

    def version_pages(self, expected_count: int = 0) -> Iterator[MlflowVersionPage]:
        """Yield all versions, ordered by name and number.

        Raises:
            RegistryUnavailable: Pagination does not terminate.
        """
        params = {"max_results": VERSIONS_PER_PAGE, "order_by": _IN_ORDER}
        ask = self._asking("model-versions/search", params)
        for response in several_at_once(ask, size=VERSIONS_PER_PAGE, about=expected_count):
            page = MlflowVersionPage(response.document, response.digest)
            if response.token and not page.keys:
                raise RegistryUnavailable(
                    "MLflow pagination does not terminate: an empty page has a next page token."
                )
            yield page

    def versions_of(self, name: str) -> list[VersionSeen]:
        """Return all versions of one model."""
        if '"' in name:  # MLflow filters cannot escape a double quote
            pages = self.version_pages()
            return [version for page in pages for version in page.versions if version.model == name]
        params = {
            "max_results": VERSIONS_OF_MODEL,
            "order_by": _IN_ORDER,
            "filter": f'name="{name}"',
        }
        return [
            version_of(row)
            for response in one_by_one(self._asking("model-versions/search", params))
            for row in listed(response.document, "model_versions")
        ]

    def version(self, name: str, number: int) -> VersionSeen | None:
        """Return a version, or None if it does not exist."""
        document = self._one("model-versions/get", {"name": name, "version": str(number)})
        return version_of(_member(document, "model_version")) if document is not None else None

    def runs(self, ids: Sequence[str]) -> dict[str, RunSeen]:
        """Return runs by ID, omitting those in experiments that the account cannot read."""
        run_ids = sorted({run_id for run_id in ids if is_plain(run_id)})
        if len(run_ids) <= ONE_BY_ONE:
            return {run_id: run for run_id in run_ids if (run := self._run(run_id))}
        experiments = self._experiments()
        runs_by_id: dict[str, RunSeen] = {}
        for start in range(0, len(run_ids) if experiments else 0, RUNS_PER_CALL):
            runs_by_id |= self._searched(run_ids[start : start + RUNS_PER_CALL], experiments)
        return runs_by_id

    def logged_metrics(self, model_id: str) -> list[dict[str, Any]]:
        """Return the metrics of an MLflow 3 logged model, or an empty list if it does not exist."""
        document = self._one(f"logged-models/{model_id}", {}) if is_plain(model_id) else None
        return logged_metrics_of(_member(document, "model")) if document is not None else []

    def download_uri(self, name: str, number: int) -> str:
        """Return the URI of a version's files, or an empty string if MLflow has none."""
        params = {"name": name, "version": str(number)}
        document = self._one("model-versions/get-download-uri", params)
        return text((document or {}).get("artifact_uri"))

    def keeps(self, uri: str) -> bool:
        """Return whether MLflow hosts the files itself."""
        return is_kept(uri)

    def files(self, version: StoredVersion) -> list[FileSeen]:
        """List a version's files in any artifact store."""
        return files_of(self.transport, version)

    def read(self, version: StoredVersion, path: str) -> Iterator[bytes]:
        """Stream the content of a file."""
        yield from read_file(self.transport, version, path)

    def set_alias(self, name: str, alias: str, number: int) -> None:
        """Point the alias at the version.

        Raises:
            RegistryRejected: The version no longer exists.
        """
        body = {"name": name, "alias": alias, "version": str(number)}
        if self.transport.post(f"{_API}/registered-models/alias", body) is None:
            raise RegistryRefused(f"Version {number} of {name} no longer exists in MLflow.")

    def _asking(self, endpoint: str, params: dict[str, Any], *, post: bool = False) -> Ask:
        """Return a function that fetches one page from a list endpoint."""
        send = self.transport.post if post else self.transport.get

        def ask(token: str) -> Answer:
            raw = send(f"{_API}/{endpoint}", {**params, **({"page_token": token} if token else {})})
            if raw is None:
                raise RegistryRefused(f"MLflow does not support the endpoint {endpoint}.")
            document = document_of(raw, endpoint)
            digest = blake2b(raw, digest_size=16).hexdigest()
            return Answer(document, digest, text(document.get("next_page_token")))

        return ask

    def _one(self, endpoint: str, params: dict[str, str]) -> dict[str, Any] | None:
        raw = self.transport.get(f"{_API}/{endpoint}", params)
        return None if raw is None else document_of(raw, endpoint)

    def _run(self, run_id: str) -> RunSeen | None:
        try:
            document = self._one("runs/get", {"run_id": run_id})
        except NotShown:
            return None
        return run_of(_member(document, "run")) if document is not None else None

    def _searched(self, ids: Sequence[str], experiments: list[str]) -> dict[str, RunSeen]:
        quoted = ",".join(f"'{run_id}'" for run_id in ids)
        params = {
            "experiment_ids": experiments,
            "filter": f"attributes.run_id IN ({quoted})",
            "run_view_type": "ALL",
            "max_results": len(ids),
        }
        runs = [
            run_of(row)
            for response in one_by_one(self._asking("runs/search", params, post=True))
            for row in listed(response.document, "runs")
        ]
        return {run.run_id: run for run in runs}

    def _experiments(self) -> list[str]:
        params = {"max_results": 10_000, "view_type": "ALL"}
        return [
            text(row.get("experiment_id"))
            for response in one_by_one(self._asking("experiments/search", params))
            for row in listed(response.document, "experiments")
        ]


def _member(document: dict[str, Any] | None, key: str) -> dict[str, Any]:
    inner = (document or {}).get(key)
    if not isinstance(inner, dict):
        raise RegistryUnavailable(f"MLflow's response does not contain a {key.replace('_', ' ')}.")
    return inner
