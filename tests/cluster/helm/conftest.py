import json
import os
from pathlib import Path

import pytest

from tests.cluster.documented_roles import read_role_rules, use_account
from tests.support.programs import find_program


@pytest.fixture
def shop(cached_scenario, real_cluster, namespace, tmp_path, monkeypatch):
    """A Helm target with the cluster administrator's credentials."""
    from tests.cluster.helm.scenario import HelmScenario  # noqa: PLC0415 -- needs Django

    monkeypatch.setenv("PATH", str(Path(find_program("helm")).parent), prepend=os.pathsep)
    scenario = HelmScenario(cached_scenario, namespace, tmp_path)
    scenario.set_target(real_cluster)
    return scenario


@pytest.fixture
def documented_roles(shop, kubectl, namespace, tmp_path):
    rules = [*read_role_rules("kubernetes.md"), *read_role_rules("helm.md")]
    use_account(kubectl, tmp_path / "kubeconfig", namespace, rules)


@pytest.fixture
def read(kubectl, namespace):
    return lambda *what: json.loads(kubectl("get", "-n", namespace, "-ojson", *what).stdout)


@pytest.fixture
def greeting(read):
    return lambda: read("configmap", "settings")["data"]["greeting"]
