"""Track detected problems until their grace period has passed."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime

import orjson

from deployments.findings.kind import FindingKind, Found

Judged = tuple[FindingKind, Found]


@dataclass
class Waiting:
    """Held in the watcher's memory for each target, so a new watcher restarts the grace periods.

    Attributes:
        next_check_at: when the next grace period ends.
    """

    since: dict[tuple[str, str, bytes], datetime] = field(default_factory=dict)
    look_again_at: datetime | None = None

    def ripe(self, detected: Iterable[Judged], now: datetime) -> list[Judged]:
        """Return the problems whose grace period has passed, and forget those that are gone."""
        previous, self.since, self.look_again_at = self.since, {}, None
        ready = []
        for kind, problem in detected:
            key = (
                kind.name,
                problem.place,
                orjson.dumps(problem.facts, option=orjson.OPT_SORT_KEYS),
            )
            self.since[key] = previous.get(key, now)
            due = self.since[key] + kind.patience
            if due <= now:
                ready.append((kind, problem))
            elif self.look_again_at is None or due < self.look_again_at:
                self.look_again_at = due
        return ready
