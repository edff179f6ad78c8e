"""For tests that run programs which would otherwise contact outside hosts."""

import os
import subprocess

import pytest

from tests.support.programs import find_program


def require_only_loopback(command):
    if not os.environ.get("TEST_NETWORK_NAMESPACE"):
        pytest.skip(f"Needs a network namespace:  {command}")
    links = subprocess.check_output([find_program("ip"), "-brief", "link", "show", "up"], text=True)
    assert [line.split()[0] for line in links.splitlines()] == ["lo"]
