"""A staffed project whose production environment is protected."""

import pytest


@pytest.fixture
def site(db):
    from tests.catalog.protection.site import Site  # noqa: PLC0415 -- needs Django

    return Site()
