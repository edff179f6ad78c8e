"""Verification findings and the exit status."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field

from audit.verify.src.errors import Absent, Refused

VERIFIED, WRONG, NOT_CHECKED = 0, 1, 2

SAID_PER_CHECK = 10


@dataclass
class Report:
    """Sentences about what was checked (ok), what is wrong, what was not checked, and limits."""

    findings: list[tuple[str, str, str]] = field(default_factory=list)
    _said: Counter[str] = field(default_factory=Counter)

    def ok(self, check: str, sentence: str) -> None:
        """Say what was checked and held."""
        self.findings.append(("ok", check, sentence))

    def wrong(self, check: str, sentence: str) -> None:
        """Say what is wrong; the eleventh of a kind is only counted."""
        self._said[check] += 1
        if self._said[check] <= SAID_PER_CHECK:
            self.findings.append(("wrong", check, sentence))

    def unchecked(self, check: str, sentence: str) -> None:
        """Say what could not be checked, and why."""
        self.findings.append(("unchecked", check, sentence))

    def limit(self, check: str, sentence: str) -> None:
        """Say what even a perfect result does not show."""
        self.findings.append(("limit", check, sentence))

    def is_wrong(self, check: str) -> bool:
        """Return whether anything was wrong there."""
        return self._said[check] > 0

    def all_findings(self) -> list[tuple[str, str, str]]:
        """Return the findings, with a count where not all were said."""
        more = [
            ("wrong", check, f"… and {number - SAID_PER_CHECK} more of this kind.")
            for check, number in self._said.items()
            if number > SAID_PER_CHECK
        ]
        return self.findings + more

    def status(self, *, strict: bool) -> int:
        """Return the exit status."""
        kinds = {kind for kind, _, _ in self.findings}
        if "wrong" in kinds:
            return WRONG
        if "unchecked" in kinds or not kinds or (strict and "limit" in kinds):
            return NOT_CHECKED
        return VERIFIED


class Check:
    """Turns what a check raises into findings: nothing hostile ends the whole run."""

    def __init__(self, report: Report, name: str) -> None:
        self._report, self._name = report, name

    def __enter__(self) -> None:
        """Begin the check."""

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> bool:
        """Say what stopped it."""
        if isinstance(error, Absent):
            self._report.unchecked(self._name, str(error))
        elif isinstance(error, Refused):
            self._report.wrong(self._name, str(error))
        elif isinstance(error, (OSError, MemoryError)):
            self._report.unchecked(self._name, f"It could not be read: {error!r}.")
        elif isinstance(error, Exception):
            # Whatever a reader of formats raises, and a document of another shape than was expected.
            self._report.wrong(self._name, f"It is not in its format: {error!r:.200}.")
        else:
            return False
        return True
