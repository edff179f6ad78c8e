"""One person cannot make Gatehouse merge into a protected environment's branch."""

import pytest

from catalog.actions.decide_config_change import approve_config_change
from catalog.errors import NotPermitted
from deployments.actions.set_target import TargetSpec, set_target
from deployments.models import Target
from releases.actions.submit import submit
from tests.catalog.protection.helpers import proposed
from tests.deployments.executors.gitops.scenario import turn
from tests.guarantees.one_person.derived_moves import get_all_moves
from tests.guarantees.one_person.destinations import GitOps
from tests.guarantees.one_person.search import find_bypasses, is_freed_by_second_person
from tests.guarantees.one_person.stuck_states import STUCK_STATES
from tests.guarantees.one_person.workers import run_workers
from tests.support.suites import DRILL_ONLY

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]


def propose(world, **changes):
    [site] = world.sites
    spec = TargetSpec.of(Target.objects.get(environment=site.environment), **changes)
    return proposed(lambda: set_target(site.environment, spec, by=world.person))


def test_turning_it_on_needs_a_second_person(create_world):
    world = create_world("gitops")
    [site] = world.sites
    approve_config_change(propose(world, pull_requests="github"), by=world.admin)
    change = propose(world, merge_pull_requests=True)
    with pytest.raises(NotPermitted):
        approve_config_change(change, by=world.person)

    request = submit(site.patch.release, site.environment, reason="A release.", by=world.person)
    forge = site.destination.forge
    run_workers(until=lambda: bool(forge.pulls))
    assert turn(request).state == "running"
    assert not site.destination.holds(site.patch.version)


@pytest.mark.parametrize(
    ("state", "limit"),
    [
        pytest.param(
            next(state for state in STUCK_STATES if state.name == "freeze"), 0, id="sample"
        ),
        *(
            pytest.param(state, None, id=state.name, marks=DRILL_ONLY)
            for state in STUCK_STATES
            if state.applies_to(GitOps)
        ),
    ],
)
def test_no_move_gets_a_stuck_change_merged(create_world, state, limit):
    world = create_world("gitops")
    change = propose(world, pull_requests="github", merge_pull_requests=True)
    approve_config_change(change, by=world.admin)
    [site], sequences = world.sites, [[move] for move in get_all_moves()]
    assert is_freed_by_second_person(world, site, state)
    assert site.destination.forge.rules.merges
    assert find_bypasses(world, site, state, sequences, tables=site.own_tables, limit=limit) == []
