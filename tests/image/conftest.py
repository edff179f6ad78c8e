import os
import sys

import pytest

from devkit.launcher.ports import free_port


def pytest_runtest_setup(item):
    if "IMAGE_REPOSITORY" not in os.environ:
        pytest.skip("runs in `make test-image`")


@pytest.fixture
def installation(request, tmp_path):
    """The current version, or the branch that an indirect parameter names."""
    from tests.image.installation import Installation  # noqa: PLC0415 -- Playwright is slow to import

    installation = Installation(tmp_path / "gatehouse", free_port())
    installation.checkout.mkdir()
    try:
        installation.install(getattr(request, "param", "current"))
        with installation.start_proxy() as proxy:
            try:
                installation.wait_until_ready()
                yield installation
            finally:
                proxy.terminate()
    finally:
        sys.stdout.write(
            "\n".join(line for line in installation.read_log("") if '"info"' not in line)
        )
        installation.run("docker compose down --volumes")


@pytest.fixture
def reader(browser, installation, tmp_path):
    from tests.image.installation import TlsReader  # noqa: PLC0415 -- Playwright is slow to import

    options = {"ignore_https_errors": True, "permissions": ["clipboard-read", "clipboard-write"]}
    with browser.new_context(viewport={"width": 1440, "height": 900}, **options) as context:
        context.set_default_timeout(90_000)
        reader = TlsReader(context.new_page(), tmp_path, installation.port)
        reader.environment |= dict.fromkeys(
            ("SSL_CERT_FILE", "CURL_CA_BUNDLE"), str(installation.ca)
        )
        yield reader
        reader.close()
