"""Excel reads a CSV file as UTF-8 only if it starts with a byte order mark."""

from codecs import BOM_UTF8

import pytest

from tests import factories

pytestmark = pytest.mark.django_db


@pytest.mark.parametrize(
    "url",
    [
        "/audit/change-report/export.csv",
        "/audit/export/",
        "/change-requests/board/decisions.csv",
        "/change-requests/export.csv",
        "/delivery/deployments/export.csv",
        "/delivery/export.csv",
        "/findings/export.csv",
        "/inventory/export.csv?package=log4j",
        "/model-inventory/export.csv",
        "/projects/payments/access/export.csv",
    ],
)
def test_download_has_one_byte_order_mark(client, url):
    factories.project("payments")
    client.force_login(factories.admin())
    response = client.get(url) if ".csv" in url else client.post(url, {"format": "csv"})
    assert response.getvalue().rfind(BOM_UTF8) == 0
