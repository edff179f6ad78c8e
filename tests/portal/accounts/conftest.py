import pytest

from tests.catalog.conftest import admin, events, make

__all__ = ["admin", "events", "make"]


@pytest.fixture
def scene(cached_scene):
    """The release scenario, in which Tom has a password."""
    from tests.factories import PASSWORD  # noqa: PLC0415 -- needs Django

    cached_scene.tom.set_password(PASSWORD)
    cached_scene.tom.save(update_fields=["password"])
    return cached_scene
