"""Run actions in random order, and compare the controls and Insights with a fresh derivation."""

import random
from collections import Counter
from datetime import UTC, datetime, timedelta

import pytest
from django.utils import timezone
from hypothesis.stateful import invariant

from assurance.change_facts.models import ChangeFacts
from assurance.derived_tables import CHANGE_FACTS
from tests.assurance.change_facts.comparison import (
    assert_controls_are_fresh,
    assert_insights_are_fresh,
)
from tests.guarantees.company import Company
from tests.guarantees.machine import GuaranteeMachine
from tests.guarantees.run import run_machine
from tests.guarantees.test_state_machine import SEED


class StoredFactsMachine(GuaranteeMachine):
    def __init__(self, *args) -> None:
        super().__init__(*args)
        self.random = random.Random(SEED)

    @invariant()
    def check_stored_facts(self):
        """Compare before the sweep, which may then be lost, or end after any part of its work."""
        self.check(CHANGE_FACTS.find_differences(), "Unmarked changes differ")
        if self.random.random() < 0.3:
            since = timezone.now() - timedelta(hours=self.random.choice([2, 30, 1000]))
            tier = self.random.choice([None, "production", "staging"])
            assert_controls_are_fresh(shown=self.random.randrange(3), since=since, tier=tier)
            assert_insights_are_fresh()
            self.clearances["stored"] += ChangeFacts.objects.exclude(outcomes=None).count()
        if self.random.random() < 0.8:
            CHANGE_FACTS.spread_marks()
            stale = sorted(CHANGE_FACTS.get_stale_keys())
            CHANGE_FACTS.refresh(key for key in stale if self.random.random() < 0.8)


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_stored_facts_match_a_fresh_derivation(db):
    company, counts = Company(), Counter()
    start = datetime.now(UTC) + timedelta(minutes=1)
    run_machine(lambda: StoredFactsMachine(company, start, counts), runs=1, seed=SEED)
    assert counts["stored"]
