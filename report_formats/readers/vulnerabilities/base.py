"""Scanner-independent representation of a vulnerability report."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from common.canonical import Json
from report_formats.facts.platforms import Platform
from report_formats.facts.severity import parse_severity
from report_formats.inventory import ListedFinding, ListedPackage

UNKNOWN_SEVERITY = "unknown"
"""The severity of a finding with no rating or score. It is not the same as `low`."""
END_OF_LIFE_MESSAGE = (
    "The image's distribution is end-of-life, so its vulnerabilities are no longer reported."
)

_SCANNER_ECOSYSTEMS = {
    "bundler-audit": "gem",
    "cargo-audit": "cargo",
    "Composer": "composer",
    "govulncheck": "golang",
    "npm audit": "npm",
    "NuGet": "nuget",
    "pip-audit": "pypi",
    "yarn audit": "npm",
}
_PURL_TYPES = {
    name: purl_type
    for purl_type, names in {
        "apk": "alpine wolfi chainguard apk",
        "cargo": "cargo crates.io rustbinary",
        "composer": "composer packagist",
        "deb": "debian ubuntu deb",
        "gem": "bundler gemspec rubygems",
        "golang": "go gobinary gomod golang gomodules",
        "maven": "gradle jar maven pom sbt",
        "npm": "node-pkg npm pnpm yarn",
        "nuget": "dotnet-core nuget",
        "pypi": "pip pipenv poetry pypi python-pkg uv",
        "rpm": "alma almalinux amazon centos oracle redhat rocky rpm",
    }.items()
    for name in names.split()
}


def get_purl_type(ecosystem: str) -> str:
    """Return the package URL type for a scanner's name of an ecosystem, such as `Debian:12`; else empty."""
    return _PURL_TYPES.get(ecosystem.partition(":")[0].lower(), "")


class PackageFinding(NamedTuple):
    """One known vulnerability in one package.

    Attributes:
        is_exploited: whether the scanner lists it as exploited in the wild.
        epss: probability of exploitation within 30 days, from 0 to 1.
        other_ids: further aliases, which only the inventory uses.
        ecosystem: the package URL type, for formats that have no package URL.
    """

    id: str
    package: str
    version: str = ""
    severity: str = UNKNOWN_SEVERITY
    aliases: tuple[str, ...] = ()
    purl: str = ""
    score: float | None = None
    fixed_in: str = ""
    is_exploited: bool = False
    epss: float | None = None
    other_ids: tuple[str, ...] = ()
    ecosystem: str = ""


@dataclass(slots=True)
class VulnerabilityScan:
    """The results of one vulnerability scan.

    Attributes:
        suppressed: number of findings that the scanner ignored; None if the format omits them.
        packages: number of scanned packages; None if unknown.
        inconclusive_reason: a message if an empty list of findings proves nothing.
        are_scanners_unknown: whether a run without the vulnerability scanner would look the same.
        failure: an error message if the scan did not finish.
        reports_exploited: whether the scanner checks for known exploited vulnerabilities.
        reports_fixes: whether the format shows which findings have a fixed version.
        declared: the scanner's own totals by severity, if the format has them.
        subjects: the scan targets, if the format names them.
        secrets: number of secrets found in files; None if the scanner does not look for them.
        also: other kinds that can read the same report.
        about: digests of the scanned image.
        ignored: the findings that the scanner ignored, if the format lists them.
        components: packages for the inventory, if the format lists those without findings, or
            states their source packages.
    """

    tool: str
    findings: Sequence[PackageFinding] = ()
    suppressed: int | None = None
    packages: int | None = None
    inconclusive_reason: str = ""
    are_scanners_unknown: bool = False
    failure: str = ""
    database_at: str = ""
    reports_exploited: bool = False
    reports_fixes: bool = True
    declared: Mapping[str, Json] = field(default_factory=dict)
    subjects: Sequence[str] = ()
    about: tuple[str, ...] = ()
    secrets: int | None = None
    also: tuple[str, ...] = ()
    ignored: Sequence[PackageFinding] = ()
    components: Sequence[ListedPackage] = ()
    platform: Platform = frozenset()

    def list_findings(self) -> list[ListedFinding]:
        """Return all findings for the inventory, including ignored ones."""
        return [
            ListedFinding(
                finding.id,
                ListedPackage(
                    finding.package,
                    finding.version,
                    finding.purl,
                    finding.ecosystem or _SCANNER_ECOSYSTEMS.get(self.tool, ""),
                ),
                finding.severity,
                (*finding.aliases, *finding.other_ids),
                finding.fixed_in,
                finding.is_exploited,
                is_ignored,
            )
            for findings, is_ignored in ((self.findings, False), (self.ignored, True))
            for finding in findings
        ]


@dataclass(frozen=True, slots=True)
class ScannerReader:
    """Reader for one report format.

    Attributes:
        recognizes: returns whether a document is in this format. It must not match any other
            format.
    """

    name: str
    recognizes: Callable[[Json], bool] = field(repr=False)
    read: Callable[[Json], VulnerabilityScan] = field(repr=False)


def pick_severity(*ratings: Json) -> str:
    """Return the severity of the first valid rating or score, or `unknown`."""
    for rating in ratings:
        if level := parse_severity(rating):
            return level
    return UNKNOWN_SEVERITY
