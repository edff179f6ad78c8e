import os

import pytest

from tests.cluster.conftest import KUBECONFIG, kubectl, namespace

__all__ = ["kubectl", "namespace"]


@pytest.fixture(scope="session", autouse=True)
def _require_servers():
    if not (KUBECONFIG and os.environ.get("MLFLOW_PYTHON")):
        pytest.skip("Needs MLflow and a temporary control plane:  make test-serving")
