import pytest


@pytest.fixture
def as_(client):
    """Return a function that signs the test client in as a sample user."""
    from tests import factories  # noqa: PLC0415 -- needs Django

    def signed_in(username):
        client.force_login(factories.admin() if username == "admin" else factories.person(username))
        return client

    return signed_in
