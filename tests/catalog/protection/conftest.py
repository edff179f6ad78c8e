"""A staffed project whose production environment is protected."""

import pytest


@pytest.fixture
def site(kept_site):
    return kept_site
