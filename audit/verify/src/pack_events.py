"""Evidence pack checks: audit events."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace

from audit.verify.src.errors import CheckFailed
from audit.verify.src.events import Event, iter_line_blocks, parse_event_block
from audit.verify.src.merkle import HASH_SIZE, TILE_WIDTH
from audit.verify.src.pack_files import EVENTS, PackFiles
from audit.verify.src.tiles import Tiles


class EventChecks(PackFiles):
    """Checks that each event is in the log, and replays the events."""

    def _check_events(self) -> None:
        count, last = 0, -1
        with closing(self.source.open(EVENTS)) as stream:
            for parsed in self.workers.map(parse_event_block, iter_line_blocks(stream)):
                if isinstance(parsed, str):
                    raise CheckFailed(parsed)
                for event in parsed:
                    if event.index <= last:
                        raise CheckFailed(
                            f"The events are not in log order at entry {event.index}."
                        )
                    last = event.index
                    count += 1
                    self._process_event(self._verify_against_tree(event))
        self.lines[EVENTS] = count
        if self.tree is None:
            self.report.unchecked(
                "events", "The events cannot be matched to the log without valid tiles."
            )
        elif not self.report.has_failed("events"):
            self.report.ok("events", f"{count} entries match the log exactly.")
        self.history.conclude()

    def _process_event(self, event: Event) -> None:
        if event.flaw:
            self.report.fail("events", event.flaw)
            self.flawed.add(event.uid)
        for name, key, cells in event.rows:
            self.cells[name, key] = cells
        self.history.replay(event)

    def _verify_against_tree(self, event: Event) -> Event:
        """Return the event, marked as invalid if it does not match the signed tree."""
        flaw = (
            "" if event.flaw or self.tree is None else self._find_mismatch(event, self.tree.tiles)
        )
        return replace(event, flaw=flaw, rows=()) if flaw else event

    def _find_mismatch(self, event: Event, tiles: Tiles) -> str:
        if event.index >= tiles.size:
            return f"The tree has no entry {event.index}."
        hashes = self._tile(event.index // TILE_WIDTH)
        at = event.index % TILE_WIDTH * HASH_SIZE
        if hashes is None:
            return f"The tile for entry {event.index} is missing."
        if hashes[at : at + HASH_SIZE] != event.leaf:
            return f"Entry {event.index} does not match the log."
        return ""

    def _tile(self, index: int) -> bytes | None:
        cached: tuple[int, bytes | None] = getattr(self, "_last_tile", (-1, None))
        if cached[0] != index and self.tree is not None:
            cached = self._last_tile = (index, self.tree.tiles.get(0, index))
        return cached[1]
