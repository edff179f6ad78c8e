import pytest

from tests.journeys.conftest import reader
from tests.mlflow.conftest import anna, real_mlflow, tracking_url
from tests.support.network_namespace import require_only_loopback

__all__ = ["anna", "reader", "real_mlflow", "tracking_url"]


@pytest.fixture(autouse=True, scope="session")
def _require_isolation():
    """The makers' clients look for credentials at cloud metadata addresses."""
    require_only_loopback("make test-managed-mlflow")
