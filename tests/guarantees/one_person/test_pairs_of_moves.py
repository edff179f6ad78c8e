"""Random pairs of moves, on a random destination for each stuck state. SOAK_SEED repeats a run."""

import os
from itertools import permutations
from random import Random

import pytest

from tests.guarantees.one_person.derived_moves import get_all_moves
from tests.guarantees.one_person.search import find_bypasses
from tests.guarantees.one_person.stuck_states import STUCK_STATES
from tests.support.suites import DRILL_ONLY

pytestmark = [*DRILL_ONLY, pytest.mark.timeout(1800)]

PAIRS_PER_STATE = 10


def test_no_pair_of_moves_frees_the_change(create_world):
    seed = int(os.environ.get("SOAK_SEED", "1"))
    world, random, bypasses = create_world(), Random(seed), []
    pairs = list(permutations(get_all_moves(), 2))
    for state in STUCK_STATES:
        site = random.choice([site for site in world.sites if state.applies_to(site.destination)])
        random.shuffle(pairs)
        bypasses += find_bypasses(world, site, state, pairs, limit=PAIRS_PER_STATE)
    assert bypasses == [], f"Repeat it with SOAK_SEED={seed}."
