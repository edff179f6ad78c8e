"""Other systems and the portal. Django is not loaded yet when pytest reads this file."""

import pytest


@pytest.fixture
def world(kept_payments):
    """The payments project, its people and its CI, each with a client."""
    from tests.support.api_scenario import ApiWorld  # noqa: PLC0415 -- needs Django

    return ApiWorld(kept_payments)


@pytest.fixture
def nobody(db):
    """A client without a token."""
    from rest_framework.test import APIClient  # noqa: PLC0415 -- needs Django

    return APIClient(raise_request_exception=False)
