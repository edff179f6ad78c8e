"""Checks: what the records say about one rule, over a period.

A check is a SELECT whose rows are the cases that the rule is about, each with whether it holds. Counting
them is the status, those that do not hold are the exceptions, and the rows go as they are into a pack.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

PARAMETERS: Final = ("projects", "environment", "since", "until")
"""What the SQL may name: slugs or NULL for all, a name or NULL, and two times (each may be NULL)."""

COLUMNS: Final = ("about", "id", "label", "at", "holds", "why", "cases")
"""Of every check: type, key and label of the thing, when, whether it holds, why not, how many cases it is."""


@dataclass(frozen=True, kw_only=True)
class Check:
    """One rule.

    Attributes:
        name: under which catalogues name it.
        title: the rule, as a sentence without its full stop.
        cases: what is counted, in the plural.
        source: tables that it reads.
        needs: the shared parts of its source that the SQL reads from.
        sql: a SELECT of COLUMNS.
        of_portal: whether it is about the whole portal, whichever project is asked about. Whom its
            exceptions concern is then only told to those who read the whole log.
        informational: whether it only lists records for the auditor. Its rows hold and count as zero cases,
            so they do not affect the status of a control.
    """

    name: str
    title: str
    cases: str
    source: Sequence[str]
    sql: str
    needs: Sequence[str] = ()
    of_portal: bool = False
    informational: bool = False


@dataclass(frozen=True, kw_only=True)
class CheckSource:
    """What an app can show.

    Attributes:
        checks: its checks.
        shared: SQL that several of them read from, by name; a later one may read from an earlier one.
    """

    checks: Sequence[Check]
    shared: Mapping[str, str] = field(default_factory=dict)
