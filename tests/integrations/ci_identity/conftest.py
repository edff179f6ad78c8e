"""A fake OIDC issuer on loopback."""

import pytest


@pytest.fixture
def issuer(settings):
    from integrations.ci_identity import keys  # noqa: PLC0415 -- needs Django
    from tests.support.oidc_issuer import AUDIENCE, Issuer  # noqa: PLC0415 -- needs Django

    settings.PUBLIC_URL = AUDIENCE
    server = Issuer()
    yield server
    server.close()
    keys._key_cache.clear()
