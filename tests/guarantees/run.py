"""Run a state machine with a fixed seed, on its ledger's clock."""

from contextlib import contextmanager
from datetime import datetime, timedelta

import hypothesis
import pytest
from django.utils import timezone
from hypothesis.internal.conjecture.providers import HypothesisProvider
from hypothesis.stateful import run_state_machine_as_test

from tests.guarantees.rules.base import STEPS


@contextmanager
def use_ledger_clock(get_ledger):
    class Clock(datetime):
        @classmethod
        def now(cls, tz=None):
            """Return the ledger's time, advancing it on every call."""
            get_ledger().now += timedelta(microseconds=1)
            return get_ledger().now

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(timezone, "datetime", Clock)
        yield


def run_machine(create_machine, *, runs, rounds=1, seed=1):
    """Run ``runs`` new machines. Each takes every step ``rounds`` times."""
    machines = []

    def replace_machine():
        machines[:] = [create_machine()]
        return machines[-1]

    settings = hypothesis.settings(
        max_examples=runs,
        stateful_step_count=len(STEPS) * rounds,
        database=None,
        # A failure prints its steps. Shrinking them would take hours.
        phases=[hypothesis.Phase.generate],
        report_multiple_bugs=False,
        suppress_health_check=list(hypothesis.HealthCheck),
    )
    with use_ledger_clock(lambda: machines[-1].ledger), pytest.MonkeyPatch.context() as patch:
        # Hypothesis also draws literals from the imported modules, so the same seed would otherwise
        # give other steps depending on which tests ran before.
        patch.setattr(HypothesisProvider, "_maybe_draw_constant", lambda *args, **kwargs: None)
        run_state_machine_as_test(hypothesis.seed(seed)(replace_machine), settings=settings)
