"""Run actions in random order as ordinary users, and check that no clearance violates G1 to G5.

`make soak` runs the same test for longer, with a random seed.
"""

import ast
import os
from collections import Counter
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from tests.guarantees.company import Company
from tests.guarantees.machine import GuaranteeMachine
from tests.guarantees.run import run_machine

RUNS = int(os.environ.get("SOAK_RUNS", "4"))
"""By default, the fewest runs that exercise all features with the default seed."""
SEED = int(os.environ.get("SOAK_SEED", "3"))
FEATURES = {
    "promotion", "emergency", "rollback", "standard", "waived", "overridden", "delegated", "automatic",
    "baseline", "protected", "query_ci_gate", "start_worker", "second approver", "auto-promoted",
    "train", "pipeline job", "accepted risk",
}  # fmt: skip


@pytest.mark.slow
@pytest.mark.timeout(max(1500, RUNS * 60))
def test_no_action_sequence_violates_a_guarantee(db):
    company, clearances = Company(), Counter()
    start = datetime.now(UTC) + timedelta(minutes=1)

    def create_machine():
        return GuaranteeMachine(company, start, clearances)

    rounds = 2 if "SOAK_RUNS" in os.environ else 1
    run_machine(create_machine, runs=RUNS, rounds=rounds, seed=SEED)
    assert FEATURES - set(clearances) == set(), f"Some features were never exercised: {clearances}"


@pytest.mark.parametrize("name", ["oracle.py", "ledger.py", "environment_state/oracle.py"])
def test_the_oracle_imports_nothing_from_gatehouse(name):
    tree = ast.parse((Path(__file__).parent / name).read_text())
    modules = {node.module for node in ast.walk(tree) if isinstance(node, ast.ImportFrom)}
    modules |= {
        alias.name
        for node in ast.walk(tree)
        if isinstance(node, ast.Import)
        for alias in node.names
    }
    allowed = {"collections.abc", "dataclasses", "datetime", "itertools", "re"}
    assert modules <= {*allowed, "tests.guarantees.ledger"}
