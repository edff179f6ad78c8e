"""The scenarios that several test directories share.

A directory or file can override `world`, `scenario` or `scene`, and build on the cached fixture.
"""

# ruff: noqa: PLC0415 -- Django is not loaded yet when pytest imports this file

import pytest

from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def cached_payments():
    """The payments project with all sample users."""
    from catalog.models import Project
    from tests import factories

    return Project.objects.get(pk=factories.staffed_project().pk)


@cached_fixture
def cached_world():
    """The sample project for page tests."""
    from tests.portal.pages.sample_project import World

    World.make()
    return World.load()


@cached_fixture
def cached_scenario():
    """The scenario for deployment tests."""
    from tests.deployments.scenario import DeploymentScenario

    DeploymentScenario.make()
    return DeploymentScenario.load()


@cached_fixture
def cached_scene():
    from tests.releases.scenario import make_scene

    return make_scene()


@cached_fixture
def cached_cards():
    from tests.releases.model_card_scenario import make_card_scene

    return make_card_scene()


@cached_fixture
def cached_fleet():
    from tests.deployments.trains.scenario import Fleet

    return Fleet.make()


@cached_fixture
def cached_site():
    from tests.catalog.protection.site import ProtectionScenario

    return ProtectionScenario()


@cached_fixture
def cached_credit():
    from tests.models_registry.scenario import RegistryScenario

    return RegistryScenario.make_project()


@cached_fixture
def cached_company():
    from tests.portal.search.company import make_company

    return make_company()


@pytest.fixture
def world(cached_world):
    return cached_world


@pytest.fixture
def scenario(cached_scenario):
    return cached_scenario


@pytest.fixture
def scene(cached_scene):
    return cached_scene
