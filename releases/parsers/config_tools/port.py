"""What a report about configuration comes down to, whichever tool wrote it."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from common.canonical import Json

COUNTS: Final = ("passed", "failed", "warned", "skipped", "errors")


@dataclass(frozen=True, slots=True)
class Failure:
    """A rule that was broken, and where."""

    rule: str
    title: str
    where: str
    severity: str = ""


@dataclass(frozen=True, slots=True)
class Checked:
    """One report.

    Attributes:
        counts: how many rules passed, failed, warned, were skipped, and how many files could not be read;
            or findings, where the tool lists only those.
        unknown: counts that the format does not give.
        subjects: the files, objects or frameworks that were checked, where the format lists all of them.
        says_failed: whether the tool's own verdict is a failure.
    """

    counts: Mapping[str, int]
    failures: Sequence[Failure] = ()
    unknown: Sequence[str] = ()
    subjects: Sequence[str] = ()
    says_failed: bool = False


@dataclass(frozen=True, slots=True)
class Tool:
    """One form of report.

    Attributes:
        recognises: whether a document is of this form; narrow enough that no other form says yes too.
    """

    name: str
    recognises: Callable[[Json], bool] = field(repr=False)
    read: Callable[[Json], Checked] = field(repr=False)
