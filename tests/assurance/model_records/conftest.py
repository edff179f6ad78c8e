from dataclasses import replace

import pytest

from tests.audit.privacy.conftest import erased, ledger, officers  # noqa: F401 -- fixtures
from tests.models_registry.conftest import anna, fake_mlflow  # noqa: F401 -- fixtures
from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def kept_bank(kept_ground):
    from tests.assurance.model_records.scenario import Bank  # noqa: PLC0415 -- needs Django

    return Bank.create(kept_ground)


@pytest.fixture
def bank(kept_bank, fake_mlflow, anna):  # noqa: F811 -- fixtures
    fake_mlflow.load(kept_bank.model_project.server_data)
    kept_bank.model_project.change(tracking_url=fake_mlflow.url)
    return replace(kept_bank, anna=anna)
