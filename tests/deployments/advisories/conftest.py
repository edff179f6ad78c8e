import pytest


@pytest.fixture
def index(cached_world):
    """Return a function that uploads an SBOM of package URLs and other components."""
    from tests.deployments.inventory.reports import sbom, upload  # noqa: PLC0415 -- needs Django

    def add(*items):
        document = sbom(*(item for item in items if isinstance(item, str)))
        document["components"] += [item for item in items if isinstance(item, dict)]
        return upload(cached_world.version("payments-api"), document)

    return add
