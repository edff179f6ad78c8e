"""Detects a coverage report that was uploaded as another evidence kind."""

import re
from typing import BinaryIO, Final

WHAT_TO_DO: Final = "This is a coverage report. Upload it as kind coverage."
_BEGINS: Final = 4096
# Matches the root elements of Cobertura, Clover and JaCoCo, and the lines of lcov and Go profiles.
_LOOKS_LIKE_ONE: Final = re.compile(
    rb"<coverage[\s>]|<report name=|^(TN|SF):|^mode: (set|count|atomic)", re.MULTILINE
)


def is_coverage(stream: BinaryIO) -> bool:
    """Return whether a rejected file looks like a coverage report."""
    stream.seek(0)
    return bool(_LOOKS_LIKE_ONE.search(stream.read(_BEGINS)))
