"""Fixtures for integration tests. Django is not loaded yet when pytest imports this file."""

import pytest


@pytest.fixture
def world(cached_payments):
    """The payments project, with API clients for its users and its CI."""
    from tests.support.api_scenario import ApiScenario  # noqa: PLC0415 -- needs Django

    return ApiScenario(cached_payments)


@pytest.fixture
def anonymous(db):
    """A client without a token."""
    from rest_framework.test import APIClient  # noqa: PLC0415 -- needs Django

    return APIClient(raise_request_exception=False)
