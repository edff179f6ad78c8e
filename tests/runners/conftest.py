import os
import subprocess

import pytest

from tests.journeys.conftest import reader
from tests.support.programs import find_program
from tests.support.suites import require

__all__ = ["reader"]


@pytest.fixture(autouse=True)
def _require_isolation():
    """At its start, act opens a socket to a public address (pkg/common/outbound_ip.go)."""
    if not os.environ.get("TEST_NETWORK_NAMESPACE"):
        pytest.skip("Needs a network namespace:  make test-runners")
    links = subprocess.check_output([find_program("ip"), "-brief", "link", "show", "up"], text=True)
    assert [line.split()[0] for line in links.splitlines()] == ["lo"]
    for name in ("act", "gitlab-ci-local"):
        require(find_program(name), reason=f"{name} is not installed")
