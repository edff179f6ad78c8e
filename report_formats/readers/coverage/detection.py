"""Detects a coverage report that was uploaded as another evidence kind."""

import re
from typing import BinaryIO, Final

COVERAGE_KIND_HINT: Final = "This is a coverage report. Upload it as kind coverage."
_SNIFF_BYTES: Final = 4096
# Matches the root elements of Cobertura, Clover and JaCoCo, and the lines of lcov and Go profiles.
_COVERAGE_PATTERN: Final = re.compile(
    rb"<coverage[\s>]|<report name=|^(TN|SF):|^mode: (set|count|atomic)", re.MULTILINE
)


def is_coverage_report(stream: BinaryIO) -> bool:
    """Return whether a rejected file looks like a coverage report."""
    stream.seek(0)
    return bool(_COVERAGE_PATTERN.search(stream.read(_SNIFF_BYTES)))
