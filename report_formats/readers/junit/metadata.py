"""Collects a JUnit report's name, run time and test locations."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from report_formats.readers.junit.attributes import parse_duration_seconds, parse_suite_start
from report_formats.readers.junit.reruns import JUnitRunRecord, compute_test_id
from report_formats.readers.junit.summary import JUnitTotals

_DEFAULT_REPORT_NAMES: Final = frozenset(
    {
        "pytest", "pytest tests", "rspec", "jest tests", "vitest tests", "mocha tests", "root suite",
        "bun test", "alltests", "nextest-run", "testresults",
    }
)  # fmt: skip
"""Default report names of test tools, which do not identify a suite."""


@dataclass(slots=True)
class JUnitMetadata:
    """Metadata collected from each suite and test class while a report is parsed."""

    root_name: str | None = None
    suites: list[str] = field(default_factory=list)
    """Names of the first two suites below the root."""
    location_ids: set[int] = field(default_factory=set)
    platform_names: set[str] = field(default_factory=set)
    _seen_locations: set[tuple[str, str, str]] = field(default_factory=set)
    _started_at: float = 0
    _ended_at: float = 0

    def add_suite(self, depth: int, attributes: Mapping[str, str]) -> None:
        """Record a suite's name and times."""
        if depth == 1:
            self.root_name = attributes.get("name")
        elif len(self.suites) < 2:  # noqa: PLR2004 -- one, or more than one
            self.suites.append(attributes.get("name", ""))
        started_at = parse_suite_start(attributes)
        if started_at is not None:
            self._started_at = min(self._started_at or started_at, started_at)
            self._ended_at = max(
                self._ended_at, started_at + (parse_duration_seconds(attributes) or 0)
            )

    def add_location(self, suite: str, class_name: str, file: str) -> None:
        """Record a test's suite, class and, for pytest, the module that contains the class."""
        if (suite, class_name, file) not in self._seen_locations:
            self._seen_locations.add((suite, class_name, file))
            module = class_name.rpartition(".")[0]
            self.location_ids |= {
                compute_test_id(name) for name in (suite, class_name, module) if name
            }

    @property
    def name(self) -> str:
        """The report's name: that of the root element, or else of its only suite."""
        suite_name = self.suites[0] if len(self.suites) == 1 else ""
        return self.root_name or suite_name

    def build_run_record(self, tally: JUnitTotals) -> JUnitRunRecord:
        """Return the record that later reports are compared with."""
        # Playwright leaves the root name empty and names suites after files, which shards can
        # share.
        is_single_suite = len(self.suites) < 2 and self.root_name != ""  # noqa: PLR2004 -- one, or more than one
        has_own_name = self.name and self.name.lower() not in _DEFAULT_REPORT_NAMES
        # Suites with the same name in different source files are different suites.
        files = sorted({file for _, _, file in self._seen_locations if file})
        return JUnitRunRecord(
            started_at=self._started_at,
            ended_at=self._ended_at,
            suite=compute_test_id(*files, self.name) if is_single_suite and has_own_name else 0,
            tests=tally.results,
            location_ids=self.location_ids,
        )
