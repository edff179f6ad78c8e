from dataclasses import replace

import pytest

from tests.deployments.executors.gitops.conftest import forge  # noqa: F401 -- a fixture
from tests.models_registry.conftest import fake_mlflow  # noqa: F401 -- a fixture
from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def saved_service(cached_scenario):
    from tests.deployments.delivery.scenario import ModelService  # noqa: PLC0415 -- needs Django

    return ModelService.create(cached_scenario)


@pytest.fixture
def service(saved_service, fake_mlflow):  # noqa: F811 -- a fixture
    return replace(saved_service, registry=saved_service.registry.resume(fake_mlflow))
