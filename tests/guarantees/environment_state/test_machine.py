"""Deploy, fail and roll back in random order, and compare Gatehouse with a simulated destination.

`make soak` runs the same test for longer, with a random seed.
"""

import os

import pytest

from tests.guarantees.environment_state.machine import run_sequence
from tests.guarantees.environment_state.oracle import ERRORED, HALF_APPLIED, RESTORED
from tests.guarantees.environment_state.steps import WEIGHTS
from tests.guarantees.environment_state.surfaces import SLOW_CHECKS

RUNS = int(os.environ.get("SOAK_RUNS", "10"))
SEED = int(os.environ.get("SOAK_SEED", "1"))
SEED_STRIDE = 10**10
"""Larger than a timestamp, so that two soaks share no sequence."""
FEATURES = {
    *(function.__name__ for function in (*WEIGHTS, *SLOW_CHECKS)),
    *(HALF_APPLIED, ERRORED, RESTORED, "rollback", "failed rollback", "automatic rollback"),
}


@pytest.mark.slow
@pytest.mark.timeout(max(600, RUNS * 20))
def test_surfaces_and_rollbacks_agree_with_the_destination(driver):
    for run in range(RUNS):
        run_sequence(driver, SEED + run * SEED_STRIDE)
    if not {"SOAK_RUNS", "SOAK_SEED"} & os.environ.keys():
        assert FEATURES - set(driver.counts) == set(), "Some features were never exercised"
