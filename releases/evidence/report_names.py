"""Report names that identify a shard of a check, such as `unit 2/4`.

GitLab names parallel jobs this way, and Jest, Playwright and Vitest use the same form for shards.
"""

import re
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

_PART: Final = re.compile(r"(?P<check>.*?)[\s:_-]*\b(?P<number>[0-9]{1,4})/(?P<of>[0-9]{1,4})")


@dataclass(frozen=True, slots=True)
class ReportShard:
    """One of several reports that belong to one run of a check."""

    check: str
    number: int
    of: int


def parse_shard_name(name: str) -> ReportShard | None:
    """Parse a shard name; return None for the name of a complete report."""
    match = _PART.fullmatch(name.strip())
    if match is None:
        return None
    part = ReportShard(match["check"], int(match["number"]), int(match["of"]))
    return part if 1 <= part.number <= part.of else None


def is_rerun_name(earlier: str, later: str) -> bool:
    """Return whether a report with the later name replaces one with the earlier name.

    A complete report replaces its shards, and a shard replaces those of a run that was split
    differently.
    """
    if earlier == later:
        return True
    before, after = parse_shard_name(earlier), parse_shard_name(later)
    if (before.check if before else earlier) != (after.check if after else later):
        return False
    return before is None or after is None or before.of != after.of


def find_missing_shards(names: Iterable[str]) -> dict[str, list[int]]:
    """Return check name → the numbers of its missing shards, for incomplete checks."""
    parts: dict[tuple[str, int], set[int]] = defaultdict(set)
    for part in filter(None, map(parse_shard_name, names)):
        parts[part.check, part.of].add(part.number)
    return {
        check: sorted(set(range(1, of + 1)) - received)
        for (check, of), received in parts.items()
        if len(received) < of
    }
