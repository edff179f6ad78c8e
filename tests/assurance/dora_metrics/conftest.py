"""Fixtures shared with other test packages."""

from tests.deployments.conftest import (
    api,  # noqa: F401 -- fixture
    ground,  # noqa: F401 -- fixture
    payments,  # noqa: F401 -- fixture
)
