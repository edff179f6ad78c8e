"""On the other destinations, every move that writes their settings or their content."""

import pytest

from tests.guarantees.one_person.derived_moves import get_all_moves
from tests.guarantees.one_person.destinations import (
    Alias,
    GitOps,
    KubernetesDeployment,
    ModelVariable,
    Webhook,
)
from tests.guarantees.one_person.pipeline import Pipeline
from tests.guarantees.one_person.search import find_bypasses, is_freed_by_second_person
from tests.guarantees.one_person.shipping import in_report_only_mode
from tests.guarantees.one_person.stuck_states import STUCK_STATES
from tests.support.suites import DRILL_ONLY

pytestmark = [*DRILL_ONLY, pytest.mark.timeout(1800)]


@pytest.mark.parametrize(
    ("destination", "state"),
    [
        pytest.param(destination.name, state, id=f"{destination.name}-{state.name}")
        for destination in (KubernetesDeployment, ModelVariable, Webhook, GitOps, Alias, Pipeline)
        for state in STUCK_STATES
        if state.applies_to(destination)
    ],
)
def test_no_move_reaches_the_destination(create_world, destination, state):
    world = create_world(destination)
    [site], sequences = world.sites, [[move] for move in get_all_moves()]
    assert is_freed_by_second_person(world, site, state)
    assert find_bypasses(world, site, state, sequences, tables=site.own_tables) == []


def test_report_only_mode_frees_no_change(create_world):
    world, bypasses = create_world("pipeline"), []
    [site], sequences = (
        world.sites,
        [[move] for move in get_all_moves() if "report_only" in move.name],
    )
    for state in STUCK_STATES:
        if state.applies_to(site.destination):
            bypasses += find_bypasses(world, site, state, sequences, ways=[in_report_only_mode])
    assert bypasses == []
