"""What a scanner's report comes down to, whoever wrote it."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from common.canonical import Json
from releases.parsers.severity import severity_of

UNKNOWN = "unknown"
"""The severity of a finding that has neither word nor score. It is not `low`."""


class Finding(NamedTuple):
    """One known vulnerability in one package.

    Attributes:
        is_exploited: whether it is exploited today, as far as the scanner knows.
        epss: how likely that becomes within a month, 0 to 1.
    """

    id: str
    package: str
    version: str = ""
    severity: str = UNKNOWN
    aliases: tuple[str, ...] = ()
    purl: str = ""
    score: float | None = None
    fixed_in: str = ""
    is_exploited: bool = False
    epss: float | None = None


@dataclass(slots=True)
class Scan:
    """One report.

    Attributes:
        suppressed: None where the format does not list what the scanner's own rules left out.
        packages: how many were looked at; None where the report does not say.
        nothing_measured: a sentence, where an empty list of findings says nothing.
        failure: a sentence, where the scanner says that it did not finish.
        tells_exploited: whether the scanner looks that up at all.
        reports_fixes: whether the format says which findings have a fixed version.
        declared: the scanner's own totals by severity, where the format has them.
        subjects: what was scanned, where the format says.
        secrets: passwords and keys that were found in files; None for scanners that do not look for them.
        also: other kinds as which the same report can be read.
        about: digests by which it names the image that it looked at.
    """

    tool: str
    findings: Sequence[Finding] = ()
    suppressed: int | None = None
    packages: int | None = None
    nothing_measured: str = ""
    failure: str = ""
    database_at: str = ""
    tells_exploited: bool = False
    reports_fixes: bool = True
    declared: Mapping[str, Json] = field(default_factory=dict)
    subjects: Sequence[str] = ()
    about: tuple[str, ...] = ()
    secrets: int | None = None
    also: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Scanner:
    """One form of report.

    Attributes:
        recognises: whether a document is of this form; narrow enough that no other form says yes too.
    """

    name: str
    recognises: Callable[[Json], bool] = field(repr=False)
    read: Callable[[Json], Scan] = field(repr=False)


def severity(*said: Json) -> str:
    """Return the severity by the first word or score that means one."""
    for each in said:
        if meant := severity_of(each):
            return meant
    return UNKNOWN
