"""Tool-independent representation of a configuration scan."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from common.canonical import Json
from report_formats.facts.platforms import Platform

CONFIG_COUNT_FACTS: Final = ("passed", "failed", "warned", "skipped", "errors")


@dataclass(frozen=True, slots=True)
class RuleViolation:
    """A rule violation and its location."""

    rule: str
    title: str
    where: str
    severity: str = ""


@dataclass(frozen=True, slots=True)
class ConfigScan:
    """The results of one configuration scan.

    Attributes:
        counts: number of passed, failed, warned and skipped rules, and of unreadable files. If the
            tool lists only findings, those are counted.
        unknown: names of the counts that the format does not provide.
        subjects: the files, objects or frameworks checked, if the format lists all of them.
        says_failed: whether the tool itself reports a failure.
    """

    counts: Mapping[str, int]
    failures: Sequence[RuleViolation] = ()
    unknown: Sequence[str] = ()
    subjects: Sequence[str] = ()
    reports_failure: bool = False
    platform: Platform = frozenset()


@dataclass(frozen=True, slots=True)
class ConfigReader:
    """Reader for one report format.

    Attributes:
        recognizes: returns whether a document is in this format. It must not match any other
            format.
    """

    name: str
    recognizes: Callable[[Json], bool] = field(repr=False)
    read: Callable[[Json], ConfigScan] = field(repr=False)
