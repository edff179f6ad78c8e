"""Version labels, and which of two versions of an artifact is the newer one.

Semantic versions are ordered as https://semver.org/#spec-item-11 specifies. Other labels that start with
numbers, such as 2026.01.5, are ordered by those numbers. For the rest, including commit hashes, the later
registration is the newer one.
"""

import re
from typing import Final

from semver import Version

from catalog.models import ArtifactVersion

_NUMBERS: Final = re.compile(r"v?(\d{1,18}(?:\.\d{1,18})*)(?=$|[-+_.])")
# Git abbreviates hashes to seven or more characters, and about one in 27 of those has only digits.
_COMMIT_HASH: Final = re.compile(r"[0-9a-f]{7,}(?=$|[-+_])")
# Pre-releases in other schemes: 1.4.2rc1 and 1.4.2.dev1 (PEP 440), 1.4.2.RC1 and 1.4.2.0-SNAPSHOT (Maven).
_OTHER_PRERELEASE: Final = re.compile(
    r"\d\.\d+[._-]?(alpha|beta|preview|pre|rc|dev|snapshot|[abm](?=\d))(?![a-z])", re.IGNORECASE
)


def is_newer(version: ArtifactVersion, other: ArtifactVersion) -> bool:
    """Return whether the first is newer than the second."""
    first, second = parse_semver(version.version), parse_semver(other.version)
    if first is not None and second is not None and first != second:
        return first > second
    numbers, others = _leading_numbers(version.version), _leading_numbers(other.version)
    if numbers is not None and others is not None and numbers != others:
        return numbers > others
    return was_registered_later(version, other)


def was_registered_later(version: ArtifactVersion, other: ArtifactVersion) -> bool:
    """Return whether the first version was registered after the second, regardless of their labels."""
    return version.pk > other.pk


def parse_semver(label: str) -> Version | None:
    """Return the label as a semantic version, or None. A ``v`` prefix and short forms are accepted."""
    if _COMMIT_HASH.match(label):
        return None
    try:
        return Version.parse(label.removeprefix("v"), optional_minor_and_patch=True)
    except ValueError:
        return None


def is_prerelease(label: str) -> bool:
    """Return whether the label marks a pre-release."""
    version = parse_semver(label)
    if version is None:
        return _OTHER_PRERELEASE.search(label) is not None
    return version.prerelease is not None


def _leading_numbers(label: str) -> tuple[int, ...] | None:
    """Return the numbers that a label starts with, without trailing zeros."""
    match = _NUMBERS.match(label)
    if match is None or _COMMIT_HASH.match(label):
        return None
    numbers = [int(number) for number in match.group(1).split(".")]
    while numbers and not numbers[-1]:
        numbers.pop()
    return tuple(numbers)
