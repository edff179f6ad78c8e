"""Readers for vulnerability scanners, one module per report format."""

from typing import Final

from common.canonical import Json
from releases.parsers.scanners import (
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
from releases.parsers.scanners.port import Scanner

SCANNERS: Final[tuple[Scanner, ...]] = (
    trivy.READER,
    grype.READER,
    osv.READER,
    npm.READER,
    npm.READER_OF_6,
    npm.READER_OF_YARN,
    npm.READER_OF_YARN_4,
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


def scanner_of(document: Json) -> Scanner | None:
    """Return the reader for a report, or None unless exactly one matches."""
    matches = [scanner for scanner in SCANNERS if scanner.recognizes(document)]
    return matches[0] if len(matches) == 1 else None
