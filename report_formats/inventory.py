"""The complete package and vulnerability lists of a report. Stored facts keep only the first entries."""

import re
from collections.abc import Sequence
from typing import Final, NamedTuple

VULNERABILITY_ID: Final = re.compile(
    r"(?<![A-Za-z0-9])(?:(?:CVE|GO|PYSEC|RUSTSEC|BDSA|MAL)-[0-9]{4}-[0-9]+|GHSA(?:-[0-9A-Za-z]{4}){3}"
    r"|SNYK-(?!CC-)[A-Z0-9-]{1,100}-[0-9]+)"
)
"""Matches the IDs of the common vulnerability databases."""


class ListedPackage(NamedTuple):
    """A package that a report names.

    Attributes:
        ecosystem: the package URL type, for formats that have no package URL.
        source: the source package that it was built from, as ``name``, ``name@version`` or the
            file name of a source RPM. The package URL can state it too.
        system: the operating system that the report names, such as ``debian-12.5``.
        is_group: whether it only groups packages, as a lock file does.
    """

    name: str
    version: str = ""
    purl: str = ""
    ecosystem: str = ""
    source: str = ""
    system: str = ""
    is_group: bool = False


class ListedFinding(NamedTuple):
    """A vulnerability in a package.

    Attributes:
        is_ignored: whether the scanner's own rules suppress it.
    """

    id: str
    package: ListedPackage
    severity: str
    aliases: tuple[str, ...] = ()
    fixed_in: str = ""
    is_exploited: bool = False
    is_ignored: bool = False


class Inventory(NamedTuple):
    """Everything that a report contributes to the inventory."""

    packages: Sequence[ListedPackage] = ()
    findings: Sequence[ListedFinding] = ()
