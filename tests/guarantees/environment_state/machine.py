"""The state machine: random steps, and the checks that follow each of them.

It uses a seeded generator, because Hypothesis repeats or truncates four in ten of these short runs.
"""

from itertools import cycle
from random import Random

from django.core.cache import cache
from django.db import transaction

from tests.guarantees.environment_state.company import ENVIRONMENTS
from tests.guarantees.environment_state.driver import Driver
from tests.guarantees.environment_state.oracle import UnspecifiedRollback
from tests.guarantees.environment_state.steps import WEIGHTS
from tests.guarantees.environment_state.surfaces import FAST_CHECKS, SLOW_CHECKS
from tests.guarantees.rules.base import BaseRules
from tests.guarantees.run import use_ledger_clock

STEPS_PER_RUN = 7


def run_sequence(initial: Driver, seed: int) -> None:
    """Take the seed's steps inside a savepoint, and discard their changes."""
    driver = initial.fork()
    driver.steps.append(f"Repeat the following steps with SOAK_RUNS=1 SOAK_SEED={seed}")
    cache.clear()
    with BaseRules.savepoint(), use_ledger_clock(lambda: driver.ledger), driver.report_steps():
        _take_steps(driver, Random(seed))
        transaction.set_rollback(True)


def _take_steps(driver: Driver, random: Random) -> None:
    """Stay mostly in one environment, so that a short run builds a deep history."""
    environments = random.sample(ENVIRONMENTS, 2)
    slow_checks = cycle(random.sample(SLOW_CHECKS, len(SLOW_CHECKS)))
    for step in random.choices(list(WEIGHTS), WEIGHTS.values(), k=STEPS_PER_RUN):
        (driver.name,) = random.choices(environments, [6, 1])
        logged = len(driver.steps)
        try:
            step(driver, random)
        except UnspecifiedRollback:
            driver.counts["unspecified rollback"] += 1
        if len(driver.steps) > logged:
            driver.counts[step.__name__] += 1
            driver.check(*FAST_CHECKS, next(slow_checks))
