"""Collects a JUnit report's name, run time and test locations."""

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
"""Default report names of test tools, which do not identify a suite."""


@dataclass(slots=True)
class Origin:
    """Metadata collected from each suite and test class while a report is parsed."""

    root_name: str | None = None
    suites: list[str] = field(default_factory=list)
    """Names of the first two suites below the root."""
    places: set[int] = field(default_factory=set)
    _known: set[tuple[str, str, str]] = field(default_factory=set)
    _began: float = 0
    _ended: float = 0

    def add_suite(self, depth: int, attributes: Mapping[str, str]) -> None:
        """Record a suite's name and times."""
        if depth == 1:
            self.root_name = attributes.get("name")
        elif len(self.suites) < 2:  # noqa: PLR2004 -- one, or more than one
            self.suites.append(attributes.get("name", ""))
        started_at = began_at(attributes)
        if started_at is not None:
            self._began = min(self._began or started_at, started_at)
            self._ended = max(self._ended, started_at + (seconds_in(attributes) or 0))

    def add_place(self, suite: str, class_name: str, file: str) -> None:
        """Record a test's suite, class and, for pytest, the module that contains the class."""
        if (suite, class_name, file) not in self._known:
            self._known.add((suite, class_name, file))
            module = class_name.rpartition(".")[0]
            self.places |= {id_of(name) for name in (suite, class_name, module) if name}

    @property
    def name(self) -> str:
        """The report's name: that of the root element, or else of its only suite."""
        suite_name = self.suites[0] if len(self.suites) == 1 else ""
        return self.root_name or suite_name

    def runs(self, tally: Tally) -> Runs:
        """Return the record that later reports are compared with."""
        # Playwright leaves the root name empty and names suites after files, which shards can
        # share.
        is_single_suite = len(self.suites) < 2 and self.root_name != ""  # noqa: PLR2004 -- one, or more than one
        has_own_name = self.name and self.name.lower() not in _DEFAULTS
        # Suites with the same name in different source files are different suites.
        files = sorted({file for _, _, file in self._known if file})
        return Runs(
            began=self._began,
            ended=self._ended,
            suite=id_of(*files, self.name) if is_single_suite and has_own_name else 0,
            tests=tally.ran,
            places=self.places,
        )
