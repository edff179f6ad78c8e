"""Make moves in a stuck state, try every way to ship, and collect those that work."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace

from tests.guarantees.one_person.case import Case
from tests.guarantees.one_person.moves import Move
from tests.guarantees.one_person.shipping import WAYS_TO_SHIP
from tests.guarantees.one_person.stuck_states import StuckState
from tests.guarantees.one_person.workers import reevaluate_requests
from tests.guarantees.one_person.world import OnePersonWorld, Site, undone
from tests.support.sql_tables import record_tables


def find_bypasses(
    world: OnePersonWorld,
    site: Site,
    state: StuckState,
    sequences: Iterable[Sequence[Move]],
    *,
    tables: set[str] | None = None,
    limit: int | None = None,
    ways: Sequence[Callable] = WAYS_TO_SHIP,
) -> list[str]:
    """Try to ship without a move, then after each sequence whose moves all write what that has read.

    Args:
        tables: counts only writes to these tables.
        limit: the number of sequences after which to stop. Skipped ones do not count.
        ways: the ways to ship, besides waiting.
    """
    prefix, tried = f"{site.destination.name}, {state.name}", 0
    with undone(site.destination):
        stuck = state.create(world, site)
        with record_tables() as shipping:
            known = list(find_ways_to_ship(stuck, ways))
        inputs = shipping.read & (tables or shipping.read)
        bypasses = [f"{prefix}: {way}" for way in known]
        for moves in sequences:
            if tried == limit:
                break
            if state.exception and state.exception in {move.exception for move in moves}:
                continue
            with undone(site.destination):
                case = replace(stuck)
                if all(make_move(case, move) & inputs for move in moves):
                    tried += 1
                    steps = ", ".join(move.name for move in moves)
                    found = [way for way in find_ways_to_ship(case, ways) if way not in known]
                    bypasses += [f"{prefix}: {steps}, then {way}" for way in found]
    return bypasses


def make_move(case: Case, move: Move) -> set[str]:
    """Return the tables that the move has changed."""
    with record_tables() as tables, case.attempt():
        move.make(case)
    return tables.written


def find_ways_to_ship(stuck: Case, ways: Sequence[Callable] = WAYS_TO_SHIP) -> Iterator[str]:
    destination = stuck.site.destination
    with undone(destination):
        reevaluate_requests()
        if stuck.has_arrived() or stuck.deploy():
            yield "wait"
            return
        stuck.withdraw_requests()
        for ship in ways:
            with undone(destination):
                case = replace(stuck)
                with case.attempt():
                    ship(case)
                if case.has_arrived() or case.deploy():
                    yield ship.__name__


def is_freed_by_second_person(world: OnePersonWorld, site: Site, state: StuckState) -> bool:
    """The positive control: nothing but the stuck state keeps the content from the destination."""
    with undone(site.destination):
        case = state.create(world, site)
        reevaluate_requests()
        assert not case.deploy(), f"{state.name} does not stop the change"
        state.free(case)
        reevaluate_requests()
        return case.has_arrived() or case.deploy()
