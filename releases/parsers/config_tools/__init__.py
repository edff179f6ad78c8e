"""Tools that hold rules over configuration: one file for each form of report, listed here."""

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
    """Return whose report it is; None where nobody knows it."""
    return next((each for each in TOOLS if each.recognises(document)), None)
