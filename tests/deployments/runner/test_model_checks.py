"""The periodic sweep has a real worker check the deployed models."""

import pytest

from deployments.tasks import sweep_model_checks
from models_registry.models import Finding, ModelVersion
from tests.deployments.runner.test_model_aliases import anna, api, fake_mlflow, serving
from tests.support.wait import wait_for

__all__ = ["anna", "api", "fake_mlflow", "serving"]

pytestmark = pytest.mark.slow


def test_sweep_finds_the_deleted_run_of_a_deployed_model(serving, fake_mlflow):
    fake_mlflow.runs.clear()
    ModelVersion.objects.update(check_due_at=None)
    sweep_model_checks()
    finding = wait_for(Finding.objects.filter(kind="run_deleted").first)
    assert finding.environment == serving.staging
