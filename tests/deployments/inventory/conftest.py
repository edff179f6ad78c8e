import pytest


@pytest.fixture
def find(world, client):
    """Return a function that queries the API as the security engineer."""
    client.force_login(world.sofia)

    def get(**query):
        response = client.get("/api/v1/inventory/", query)
        assert response.status_code == 200, response.text
        return response.json()

    return get
