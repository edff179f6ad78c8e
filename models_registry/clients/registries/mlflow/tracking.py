"""Read runs, logged models and their metrics. Every MLflow service has the same routes for them."""

from typing import Final

from models_registry.clients.base import (
    RegistryObjectNotVisible,
    RegistryUnavailable,
    RemoteMeasurements,
    RemoteRun,
)
from models_registry.clients.metrics import Metric
from models_registry.clients.registries.mlflow.api import Api
from models_registry.clients.registries.mlflow.attribution import LoggedModel, parse_logged_model
from models_registry.clients.registries.mlflow.measurements import read_measurements
from models_registry.clients.registries.mlflow.paging import iter_pages
from models_registry.clients.registries.mlflow.parsing import is_safe_id, parse_metric, parse_run
from models_registry.clients.registries.mlflow.transport import Transport
from models_registry.clients.values import get_object_list

METRICS_PER_PAGE: Final = 25_000
"""As in MLflow's client. Without a size, 3.4 to 3.13 return no values (mlflow/mlflow#23916)."""
MAX_METRIC_VALUES: Final = 2_000_000


class TrackingClient:
    """Implements ``MeasurementSource``.

    Args:
        reads_deleted: Whether the server has ``allow_deleted``, which Databricks does not document.
    """

    def __init__(self, transport: Transport, *, reads_deleted: bool = True) -> None:
        self.transport, self.reads_deleted = transport, reads_deleted
        self.api = Api(transport)

    def measurements(self, run_id: str, model_id: str) -> RemoteMeasurements | None:
        """Return the metrics and parameters that belong to one model."""
        return read_measurements(self, run_id, model_id)

    def run(self, run_id: str) -> RemoteRun | None:
        """Return a run, or None if the account cannot see it."""
        row = is_safe_id(run_id) and self.api.get_visible("runs/get", {"run_id": run_id}, "run")
        return parse_run(row) if row else None

    def logged_model(self, model_id: str) -> LoggedModel | None:
        """Return a logged model, or None if the account cannot see it."""
        if not is_safe_id(model_id):
            return None
        params = {"allow_deleted": "true"} if self.reads_deleted else {}
        row = self.api.get_visible(f"logged-models/{model_id}", params, "model")
        return parse_logged_model(row) if row else None

    def logged_models_of(self, run: RemoteRun) -> list[LoggedModel]:
        """Return the models that the run logged. Its outputs list only those from ``log_model``."""
        params = {
            "experiment_ids": [run.experiment_id],
            "filter": f"source_run_id = '{run.run_id}'",
        }
        rows = self.api.iter_rows("logged-models/search", params, "models", post=True)
        try:
            return list(map(parse_logged_model, rows))
        except RegistryObjectNotVisible:
            return []

    def metric_history(self, run_id: str, key: str) -> list[Metric]:
        """Return every value of a run's metric, or nothing if the account cannot see the run."""
        params = {"run_id": run_id, "metric_key": key, "max_results": METRICS_PER_PAGE}
        fetch = self.api.build_page_fetcher("metrics/get-history", params, missing_ok=True)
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
