"""REST API clients. Django is not loaded yet when pytest reads this file."""

import pytest

from tests.support.cached_fixtures import cached_fixture


@pytest.fixture
def plain_user(django_user_model, db):
    return django_user_model.objects.create_user("anybody", full_name="Any Body")


@pytest.fixture
def api(plain_user):
    """A client for a user who has no roles."""
    from tests.support.api_clients import create_api_client  # noqa: PLC0415 -- needs Django

    return create_api_client(plain_user)


@pytest.fixture
def anonymous_client(db):
    """A client without a token."""
    from rest_framework.test import APIClient  # noqa: PLC0415 -- needs Django

    return APIClient(raise_request_exception=False)


@cached_fixture
def world(cached_payments):
    """The payments project, with API clients for its users and its CI service account."""
    from tests.support.api_scenario import ApiScenario  # noqa: PLC0415 -- needs Django

    return ApiScenario(cached_payments)
