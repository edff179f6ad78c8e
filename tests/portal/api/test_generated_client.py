"""A client that openapi-python-client generates from the schema pages through a filtered list."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from portal.api.openapi import SCHEMA_FILE
from tests import factories

GENERATOR = shutil.which("openapi-python-client", path=Path(sys.executable).parent)
pytestmark = pytest.mark.requires(GENERATOR, reason="openapi-python-client is not installed")

SCRIPT = """
import sys
from urllib.parse import parse_qs, urlsplit

from generated import AuthenticatedClient
from generated.api.change_requests import change_requests_list
from generated.types import UNSET

client, cursor = AuthenticatedClient(*sys.argv[1:], httpx_args={"trust_env": False}), UNSET
while cursor is not None:
    page = change_requests_list.sync(
        client=client, tier="staging", state=["open"], since="2020-01-01", page_size=2, cursor=cursor
    )
    print(*(row.number for row in page.results))
    cursor = page.next_ and parse_qs(urlsplit(page.next_).query)["cursor"][0]
"""


def test_generated_client_pages_through_filtered_list(
    transactional_db, cached_world, live_server, tmp_path
):
    first = cached_world.request().pk
    cached_world.request(environment=cached_world.production)
    second, third = cached_world.request().pk, cached_world.request().pk
    (tmp_path / "config.yaml").write_text("post_hooks: []\nliteral_enums: true\n")

    def run(*command):
        return subprocess.check_output(command, cwd=tmp_path, text=True)

    run(
        GENERATOR,
        "generate",
        f"--path={SCHEMA_FILE}",
        "--meta=none",
        "--config=config.yaml",
        "--output-path=generated",
    )
    output = run(sys.executable, "-c", SCRIPT, live_server.url, factories.token(factories.admin()))
    assert output == f"{third} {second}\n{first}\n"
