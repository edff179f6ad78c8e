"""Verification findings and the exit status."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field

from audit.verify.src.errors import CheckFailed, MissingInput

VERIFIED, FAILED, NOT_CHECKED = 0, 1, 2

MAX_FAILURES_PER_CHECK = 10


@dataclass
class Report:
    """Collects findings: passed, failed and skipped checks, and limits."""

    findings: list[tuple[str, str, str]] = field(default_factory=list)
    _failure_counts: Counter[str] = field(default_factory=Counter)

    def ok(self, check: str, message: str) -> None:
        """Record a passed check."""
        self.findings.append(("ok", check, message))

    def fail(self, check: str, message: str) -> None:
        """Record a failure. After the first ten per check, failures are only counted."""
        self._failure_counts[check] += 1
        if self._failure_counts[check] <= MAX_FAILURES_PER_CHECK:
            self.findings.append(("wrong", check, message))

    def unchecked(self, check: str, message: str) -> None:
        """Record that a check could not run."""
        self.findings.append(("unchecked", check, message))

    def limit(self, check: str, message: str) -> None:
        """Record something that a passing result does not prove."""
        self.findings.append(("limit", check, message))

    def has_failed(self, check: str) -> bool:
        """Return whether a check has failed."""
        return self._failure_counts[check] > 0

    def all_findings(self) -> list[tuple[str, str, str]]:
        """Return the findings, followed by the number of omitted failures per check."""
        summaries = [
            ("wrong", check, f"… and {count - MAX_FAILURES_PER_CHECK} more of this kind.")
            for check, count in self._failure_counts.items()
            if count > MAX_FAILURES_PER_CHECK
        ]
        return self.findings + summaries

    def status(self, *, strict: bool) -> int:
        """Return the exit status."""
        kinds = {kind for kind, _, _ in self.findings}
        if "wrong" in kinds:
            return FAILED
        if "unchecked" in kinds or not kinds or (strict and "limit" in kinds):
            return NOT_CHECKED
        return VERIFIED


class Check:
    """Converts a check's exceptions to findings, so that malicious input cannot abort the run."""

    def __init__(self, report: Report, name: str) -> None:
        self._report, self._name = report, name

    def __enter__(self) -> None:
        """Start the check."""

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> bool:
        """Record any exception as a finding."""
        if isinstance(error, MissingInput):
            self._report.unchecked(self._name, str(error))
        elif isinstance(error, CheckFailed):
            self._report.fail(self._name, str(error))
        elif isinstance(error, (OSError, MemoryError)):
            self._report.unchecked(self._name, f"Cannot read the input: {error!r}.")
        elif isinstance(error, Exception):
            # Any parser error or unexpected document structure.
            self._report.fail(self._name, f"The input is malformed: {error!r:.200}.")
        else:
            return False
        return True
