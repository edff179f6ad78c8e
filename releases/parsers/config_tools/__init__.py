"""Readers for configuration scanners, one module per report format."""

from typing import Final

from common.canonical import Json
from releases.parsers.config_tools import (
    checkov,
    conftest,
    hadolint,
    kube_linter,
    kube_score,
    trivy,
)
from releases.parsers.config_tools.port import Tool

TOOLS: Final[tuple[Tool, ...]] = (
    checkov.READER,
    conftest.READER,
    kube_linter.READER,
    kube_score.READER,
    hadolint.READER,
    trivy.READER,
)


def tool_of(document: Json) -> Tool | None:
    """Return the reader for the document's format, or None if it is not supported."""
    return next((tool for tool in TOOLS if tool.recognizes(document)), None)
