"""Readers for vulnerability scanners, one module per report format."""

from typing import Final

from common.canonical import Json
from report_formats.readers.vulnerabilities import (
    bundler,
    cargo,
    composer,
    cyclonedx,
    dependency_check,
    dotnet,
    ecr,
    gitlab,
    govulncheck,
    grype,
    npm,
    osv,
    pip_audit,
    snyk,
    trivy,
)
from report_formats.readers.vulnerabilities.base import ScannerReader

SCANNERS: Final[tuple[ScannerReader, ...]] = (
    trivy.READER,
    grype.READER,
    osv.READER,
    npm.READER,
    npm.NPM_6_READER,
    npm.YARN_1_READER,
    npm.YARN_4_READER,
    pip_audit.READER,
    snyk.READER,
    dependency_check.READER,
    gitlab.READER,
    ecr.READER,
    govulncheck.READER,
    dotnet.READER,
    composer.READER,
    cargo.READER,
    bundler.READER,
    cyclonedx.READER,
)


def find_scanner(document: Json) -> ScannerReader | None:
    """Return the reader for a report, or None unless exactly one matches."""
    matches = [scanner for scanner in SCANNERS if scanner.recognizes(document)]
    return matches[0] if len(matches) == 1 else None
