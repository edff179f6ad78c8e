"""Shorter deployment timeouts, only for tests that wait for one to expire.

Other tests have the production values. A call to a cluster may take a third of the lease, so a short
lease makes calls fail on a busy machine.
"""

import pytest

SHORT_LEASE_SECONDS = 9
SHORT_GRACE_PERIOD_SECONDS = 2


@pytest.fixture
def short_lease(settings):
    """The lease of a killed worker, and a call to a cluster that hangs, expire soon."""
    settings.CARRY_OUT_LEASE_SECONDS = SHORT_LEASE_SECONDS


@pytest.fixture
def short_grace_period(settings):
    """A pod that cannot start, or a failing post-deploy check, fails the deployment soon."""
    settings.CARRY_OUT_PATIENCE_SECONDS = SHORT_GRACE_PERIOD_SECONDS
