"""Readers for configuration scanners, one module per report format."""

from typing import Final

from common.canonical import Json
from report_formats.readers.config_checks import (
    checkov,
    conftest,
    hadolint,
    kube_linter,
    kube_score,
    trivy,
)
from report_formats.readers.config_checks.base import ConfigReader

CONFIG_READERS: Final[tuple[ConfigReader, ...]] = (
    checkov.READER,
    conftest.READER,
    kube_linter.READER,
    kube_score.READER,
    hadolint.READER,
    trivy.READER,
)


def find_config_reader(document: Json) -> ConfigReader | None:
    """Return the reader for the document's format, or None if it is not supported."""
    return next((tool for tool in CONFIG_READERS if tool.recognizes(document)), None)
