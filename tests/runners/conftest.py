import pytest

from tests.journeys.conftest import reader
from tests.support.network_namespace import require_only_loopback
from tests.support.programs import find_program
from tests.support.suites import require

__all__ = ["reader"]


@pytest.fixture(autouse=True)
def _require_isolation():
    """At its start, act opens a socket to a public address (pkg/common/outbound_ip.go)."""
    require_only_loopback("make test-runners")
    for name in ("act", "gitlab-ci-local"):
        require(find_program(name), reason=f"{name} is not installed")
