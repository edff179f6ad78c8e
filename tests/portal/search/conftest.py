import pytest


@pytest.fixture
def world(cached_company):
    return cached_company


@pytest.fixture
def find(world, client):
    """Return a function that searches through the API and returns ``(type, title)`` pairs."""
    from tests import factories  # noqa: PLC0415 -- needs Django

    def run(text, username="admin", **parameters):
        client.force_login(factories.person(username))
        response = client.get("/api/v1/search/", {"q": text, **parameters})
        assert response.status_code == 200, response.content
        return [(result["type"], result["title"]) for result in response.json()["results"]]

    return run
