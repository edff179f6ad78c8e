"""A CI on loopback, and a machine that trusts one of its repositories."""

import pytest


@pytest.fixture
def issuer(settings):
    from integrations.ci_identity import keys  # noqa: PLC0415 -- needs Django
    from tests.support.oidc_issuer import AUDIENCE, Issuer  # noqa: PLC0415 -- needs Django

    settings.PUBLIC_URL = AUDIENCE
    made = Issuer()
    yield made
    made.close()
    keys._key_cache.clear()
