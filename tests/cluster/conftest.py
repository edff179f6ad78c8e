"""Fixtures for the temporary control plane that ``python -m devkit.control_plane`` starts.

These tests install cluster-wide resources, so they never use the cluster in KUBECONFIG.
"""

import os
import shutil
import subprocess
import uuid

import pytest
from django.apps import apps

from tests.support.programs import find_program

KUBECONFIG = os.environ.get("TEMPORARY_KUBECONFIG", "")


@pytest.fixture(scope="session", autouse=True)
def _require_control_plane():
    """Without it, kubectl would use its default cluster."""
    if not KUBECONFIG:
        pytest.skip("Needs a temporary control plane:  make test-cluster")


@pytest.fixture(scope="session")
def kubectl():
    """Return a function that runs kubectl as the cluster administrator."""

    def run(*arguments, stdin=None, check=True):
        command = [find_program("kubectl"), "--kubeconfig", KUBECONFIG, *arguments]
        result = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
        assert not (check and result.returncode), result.stderr
        return result

    return run


@pytest.fixture
def namespace(kubectl):
    """A dedicated namespace that is deleted after the test."""
    name = f"gatehouse-test-{uuid.uuid4().hex[:10]}"
    kubectl("create", "namespace", name)
    yield name
    kubectl("delete", "namespace", name, "--wait=false")


@pytest.fixture
def real_cluster(db, settings, tmp_path):
    """The control plane, registered with the administrator's credentials."""
    settings.KUBERNETES_CREDENTIALS_DIR = tmp_path
    shutil.copy(KUBECONFIG, tmp_path / "kubeconfig")
    # This module can be imported before Django is set up.
    return apps.get_model("deployments.Cluster").objects.create(
        name="real", credentials="kubeconfig"
    )
