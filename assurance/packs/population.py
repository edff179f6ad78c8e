"""Populations: the lists that auditors sample from.

Each list comes from one SQL query that is included in the pack, so that an auditor can inspect and
rerun it.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

POPULATION_SQL_PARAMETERS: Final = (
    "project",
    "projects",
    "environment",
    "tier",
    "numbers",
    "model",
    "since",
    "until",
    "at",
    "size",
)
"""The SQL parameters that lists can use.

They are the project slug, the same as text[], the environment name, the tier, change numbers as
bigint[], the ID of an inventory record, the period, the time of the request and the checkpoint size.
All but the last two can be NULL.
"""


@dataclass(frozen=True)
class AuditPopulation:
    """One CSV list in a pack.

    Attributes:
        name: The file is ``population/<name>.csv``.
        source: The tables that the query reads.
        sql: An ordered SELECT whose columns become the file's columns.
        columns: Column descriptions that override the shared ones.
    """

    name: str
    title: str
    source: tuple[str, ...]
    sql: str
    columns: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class PopulationReconciliation:
    """Two counts that must match, one from the audit log and one from the tables.

    Attributes:
        check: A description of the comparison.
        expected: A SELECT that counts in the audit log.
        actual: A SELECT that counts in the tables.
    """

    check: str
    expected: str
    actual: str


@dataclass(frozen=True)
class PopulationSource:
    """The lists and reconciliations that one app contributes to packs.

    Attributes:
        streams: A SELECT of (change request number, stream, include in sample) for the
            streams that are included in full. Empty for none.
        columns: Column descriptions by name, without a trailing period.
    """

    populations: Sequence[AuditPopulation] = ()
    reconciliations: Sequence[PopulationReconciliation] = ()
    streams: str = ""
    columns: Mapping[str, str] = field(default_factory=dict)
