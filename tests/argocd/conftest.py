"""Django is not loaded yet when pytest reads this file."""

import pytest

from tests.argocd.server import ARGOCD, run_argocd
from tests.cluster.conftest import (
    KUBECONFIG,
    kubectl,
    namespace,
    real_cluster,
)
from tests.support.suites import require

__all__ = ["kubectl", "namespace", "real_cluster"]


@pytest.fixture(scope="session", autouse=True)
def _argocd(kubectl, tmp_path_factory):
    if not KUBECONFIG:  # kubectl would use its default cluster
        pytest.skip("Needs a temporary control plane:  make test-argocd")
    require(ARGOCD, reason="argocd is not installed (conda-forge: argocd-cli)")
    with run_argocd(kubectl, KUBECONFIG, tmp_path_factory.mktemp("argocd")):
        yield
