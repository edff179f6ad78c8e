"""Django is not loaded yet when pytest reads this file."""

import pytest


@pytest.fixture
def world(cached_world):
    return cached_world


@pytest.fixture
def admin(world):
    from tests import factories  # noqa: PLC0415 -- needs Django

    return factories.admin()


@pytest.fixture
def scim(world):
    from tests.integrations.directory.helpers import Scim  # noqa: PLC0415 -- needs Django

    return Scim()


@pytest.fixture
def team(admin):
    from catalog.actions.create_team import create_team  # noqa: PLC0415 -- needs Django

    return create_team(slug="risk", name="Risk", by=admin)


@pytest.fixture
def protected(world, admin):
    """The production environment, protected."""
    from catalog.actions.update_environment import (  # noqa: PLC0415 -- needs Django
        update_environment,
    )

    return update_environment(world.production, protected=True, by=admin)
