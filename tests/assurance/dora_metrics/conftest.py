"""Fixtures shared with other test packages."""

from tests.deployments.conftest import (
    api,  # noqa: F401 -- fixture
    payments,  # noqa: F401 -- fixture
    scenario,  # noqa: F401 -- fixture
)
