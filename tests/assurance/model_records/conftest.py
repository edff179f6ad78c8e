from dataclasses import replace

import pytest

from tests.audit.privacy.conftest import erased, officers, pack_builder  # noqa: F401 -- fixtures
from tests.models_registry.conftest import anna, fake_mlflow  # noqa: F401 -- fixtures
from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def cached_bank(cached_scenario):
    from tests.assurance.model_records.scenario import Bank  # noqa: PLC0415 -- needs Django

    return Bank.create(cached_scenario)


@pytest.fixture
def bank(cached_bank, fake_mlflow, anna):  # noqa: F811 -- fixtures
    fake_mlflow.load(cached_bank.model_project.server_data)
    cached_bank.model_project.change(tracking_url=fake_mlflow.url)
    return replace(cached_bank, anna=anna)
