"""Readers for the report formats of load testing tools."""

from collections.abc import Callable
from typing import Final

from common.canonical import Json
from report_formats.readers.load_tests import k6
from report_formats.readers.load_tests.base import LoadTestResult
from report_formats.readers.load_tests.locust_jmeter_gatling import JSON_READERS

_FORMATS: Final[tuple[tuple[Callable[[Json], bool], Callable[[Json], LoadTestResult]], ...]] = (
    (k6.recognizes, k6.read),
    *JSON_READERS,
)


def is_load_report(document: Json) -> bool:
    return any(recognizes(document) for recognizes, _ in _FORMATS)


def read_load_report(document: Json) -> LoadTestResult | None:
    """Parse the document as a load test result, or return None if its format is not supported."""
    return next((read(document) for recognizes, read in _FORMATS if recognizes(document)), None)
