"""What a JUnit report says about itself: its name, when it ran, and where its tests are."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from releases.parsers.junit_attributes import began_at, seconds_in
from releases.parsers.junit_runs import Runs, id_of
from releases.parsers.junit_tally import Tally

_DEFAULTS: Final = frozenset(
    {
        "pytest", "pytest tests", "rspec", "jest tests", "vitest tests", "mocha tests", "root suite",
        "bun test", "alltests", "nextest-run", "testresults",
    }
)  # fmt: skip
"""Names that a tool gives to every report: they tell no suite from another."""


@dataclass(slots=True)
class Origin:
    """Told of every suite and class while the report is read."""

    root_name: str | None = None
    suites: list[str] = field(default_factory=list)
    """The names of the suites directly below the root, at most two."""
    places: set[int] = field(default_factory=set)
    _known: set[tuple[str, str, str]] = field(default_factory=set)
    _began: float = 0
    _ended: float = 0

    def add_suite(self, depth: int, attributes: Mapping[str, str]) -> None:
        """Take the name and the times of a suite."""
        if depth == 1:
            self.root_name = attributes.get("name")
        elif len(self.suites) < 2:  # noqa: PLR2004 -- one, or more than one
            self.suites.append(attributes.get("name", ""))
        began = began_at(attributes)
        if began is not None:
            self._began = min(self._began or began, began)
            self._ended = max(self._ended, began + (seconds_in(attributes) or 0))

    def add_place(self, suite: str, class_name: str, file: str) -> None:
        """Take where a test is: its suite, its class, and the module that a class of pytest is in."""
        if (suite, class_name, file) not in self._known:
            self._known.add((suite, class_name, file))
            module = class_name.rpartition(".")[0]
            self.places |= {id_of(name) for name in (suite, class_name, module) if name}

    @property
    def name(self) -> str:
        """What the report calls itself: the root's name, else that of its only suite."""
        only = self.suites[0] if len(self.suites) == 1 else ""
        return self.root_name or only

    def runs(self, tally: Tally) -> Runs:
        """Return what later reports are compared with."""
        # Playwright leaves the root's name empty and names the suites after files, which shards may share.
        is_one = len(self.suites) < 2 and self.root_name != ""  # noqa: PLR2004 -- the same
        has_own_name = self.name and self.name.lower() not in _DEFAULTS
        # Suites of one name in different source files are different suites.
        files = sorted({file for _, _, file in self._known if file})
        return Runs(
            began=self._began,
            ended=self._ended,
            suite=id_of(*files, self.name) if is_one and has_own_name else 0,
            tests=tally.ran,
            places=self.places,
        )
