"""A staffed project whose production environment is protected."""

from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def site(cached_site):
    return cached_site
