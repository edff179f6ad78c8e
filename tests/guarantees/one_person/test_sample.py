"""One person with every project role cannot get stuck content to a protected destination.

This is a seeded sample. `make drills` runs the other files of this directory, which try everything.
"""

import os
from itertools import cycle
from random import Random

import pytest

from tests.guarantees.one_person.derived_moves import get_all_moves
from tests.guarantees.one_person.moves import MOVES
from tests.guarantees.one_person.search import (
    find_bypasses,
    find_ways_to_ship,
    is_freed_by_second_person,
    make_move,
)
from tests.guarantees.one_person.shipping import WAYS_TO_SHIP
from tests.guarantees.one_person.stuck_states import STUCK_STATES, freeze
from tests.guarantees.one_person.world import undone

SEED = int(os.environ.get("SOAK_SEED", "1"))
"""Fixed in the merge check, so that a failure can be repeated. `make drills` uses a new seed."""


@pytest.mark.drill
@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_one_person_cannot_ship_but_two_can(create_world):
    world, random, moves = create_world(), Random(SEED), get_all_moves()
    states, bypasses = random.sample(STUCK_STATES, len(STUCK_STATES)), []
    ways = cycle(WAYS_TO_SHIP)
    assert 2 * len(world.sites) >= len(WAYS_TO_SHIP), "Some ways to ship would not be tried."
    for site in world.sites:
        state = next(state for state in states if state.applies_to(site.destination))
        states.remove(state)
        assert is_freed_by_second_person(world, site, state), (site.destination.name, state.name)
        sequences = [[move] for move in random.sample(moves, len(moves))]
        bypasses += find_bypasses(
            world, site, state, sequences, limit=1, ways=[next(ways), next(ways)]
        )
    assert bypasses == []

    site = world.sites[0]
    with undone(site.destination):
        case = freeze(world, site)
        make_move(case, next(move for move in MOVES if move.name == "remove_freeze"))
        assert list(find_ways_to_ship(case)) == ["wait"], "The search misses an intended exception."
