"""OCI registries in a configuration file."""

import pytest

from catalog.models import Project
from catalog.secrets.actions import set_secret
from tests.portal.configuration.helpers import summarize

pytestmark = pytest.mark.core

FILE = """\
schema: gatehouse.config/v1
projects:
  - slug: shop
    name: Shop
    risk_tier: high
    oci_registries:
      - {url: ghcr.io, username: robot, secret: pull}
      - {url: quay.io}
"""


def test_registry_is_added_once_its_secret_exists_and_is_exported(admin):
    result = admin.apply(FILE)
    assert summarize(result)[1:] == [("create", "registry", "shop/quay.io", "immediate")]
    assert "its secret does not exist" in str(result["warnings"])
    set_secret(Project.objects.get(), name="pull", value="x" * 20, hosts=["ghcr.io"], by=admin.user)
    assert summarize(admin.apply(FILE)) == [("create", "registry", "shop/ghcr.io", "immediate")]
    assert "url: https://ghcr.io" in admin.export()
    assert admin.apply(admin.export())["changes"] == admin.apply(FILE)["changes"] == []
