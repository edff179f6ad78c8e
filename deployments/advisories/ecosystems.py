"""Translate the index's packages and OSV's ecosystems into the same terms."""

import re
from functools import lru_cache
from typing import Final, NamedTuple

from common.db.bulk import hash_to_id
from deployments.advisories.dotnet import normalize_nuget_name

_LANGUAGE_FEEDS: Final = {
    "cargo": "crates.io",
    "composer": "Packagist",
    "gem": "RubyGems",
    "golang": "Go",
    "maven": "Maven",
    "npm": "npm",
    "nuget": "NuGet",
    "pypi": "PyPI",
}
_DISTRIBUTIONS: Final = {
    "Debian": r"deb/debian\W([0-9]+)(?:\.[0-9]+)*",
    "Ubuntu": r"deb/ubuntu\W([0-9]+\.[0-9]+)(?:\.[0-9]+)*",
    "Alpine": r"apk/alpine\Wv?([0-9]+\.[0-9]+)(?:\.[0-9]+)*",
    "AlmaLinux": r"rpm/alma(?:linux)?\W([0-9]+)(?:\.[0-9]+)*",
}
_CODE_NAMES: Final = {
    "stretch": "debian-9", "buster": "debian-10", "bullseye": "debian-11", "bookworm": "debian-12",
    "trixie": "debian-13", "forky": "debian-14", "trusty": "ubuntu-14.04", "xenial": "ubuntu-16.04",
    "bionic": "ubuntu-18.04", "focal": "ubuntu-20.04", "jammy": "ubuntu-22.04",
    "noble": "ubuntu-24.04", "oracular": "ubuntu-24.10", "plucky": "ubuntu-25.04",
    "questing": "ubuntu-25.10", "resolute": "ubuntu-26.04",
}  # fmt: skip
# Other variants, such as Ubuntu:Pro:FIPS, have packages of their own.
_OSV_RELEASE: Final = re.compile(r"(?:Pro:)?v?([0-9.]{1,10})(?::LTS)?")
_BUILD_SUFFIXES: Final = {
    "pypi": r"\+.*",
    "golang": r"[ -]X:.*",
    "deb": r"\+b[0-9]+$",
    "gem": r"-(?:x86|x64|arm|aarch64|java|universal|jruby|mswin|mingw|dalvik).*",
}
_NAME: Final = r"[A-Za-z0-9_.+~-]+"
_NAME_PATTERNS: Final = {
    "Go": rf"{_NAME}(?:/{_NAME})*",
    "Maven": rf"{_NAME}:{_NAME}",
    "npm": rf"(?:@?{_NAME}/)?{_NAME}",
    "Packagist": rf"{_NAME}/{_NAME}",
}


class Scope(NamedTuple):
    """A feed, and the release if it is a distribution's."""

    feed: str
    release: str = ""

    def __str__(self) -> str:
        return f"{self.feed} {self.release}".strip()

    def build_key(self, name: str) -> int:
        """Return a key that is equal for exactly the names that the ecosystem treats as equal."""
        if self.feed == "PyPI":
            name = re.sub(r"[-_.]+", "-", name)
        if self.feed == "npm":
            name = normalize_npm_name(name)
        if self.feed == "NuGet":
            name = normalize_nuget_name(name)
        if self.feed in {"PyPI", "Go", "Packagist"}:
            name = name.lower()
        return hash_to_id(*self, "stdlib" if (self.feed, name) == ("Go", "std") else name)

    def is_valid_name(self, name: str) -> bool:
        """Return False for what no advisory can list, such as a product name or a placeholder."""
        return bool(re.fullmatch(_NAME_PATTERNS.get(self.feed, _NAME), name))


def normalize_npm_name(name: str) -> str:
    """Restore the ``@`` of a scope, which early versions of cdxgen omit."""
    return f"@{name.removeprefix('@')}" if "/" in name else name


@lru_cache(maxsize=1000)
def find_scope(ecosystem: str, distribution: str) -> Scope | None:
    """Return the scope of an indexed package, or None if no feed covers it."""
    if feed := _LANGUAGE_FEEDS.get(ecosystem):
        return Scope(feed)
    text = distribution.lower()
    text = _CODE_NAMES.get(text.removeprefix("debian-").removeprefix("ubuntu-"), text)
    for feed, pattern in _DISTRIBUTIONS.items():
        if match := re.fullmatch(pattern, f"{ecosystem}/{text}"):
            return Scope(feed, match[1])
    return None


def list_feeds(ecosystem: str) -> set[str]:
    """Return the feeds that can cover a package URL type."""
    if feed := _LANGUAGE_FEEDS.get(ecosystem):
        return {feed}
    return {feed for feed, pattern in _DISTRIBUTIONS.items() if pattern.startswith(f"{ecosystem}/")}


def parse_osv_ecosystem(text: str) -> Scope | None:
    """Return the scope of a name such as ``Ubuntu:22.04:LTS``, or None for a special variant."""
    feed, _, suffix = text.partition(":")
    if feed not in _DISTRIBUTIONS:
        return Scope(feed)
    match = _OSV_RELEASE.fullmatch(suffix)
    return Scope(feed, match[1]) if match else None


def strip_build(ecosystem: str, version: str) -> str:
    """Remove a suffix that only names a build of the same code, such as ``+cpu``."""
    pattern = _BUILD_SUFFIXES.get(ecosystem)
    return re.sub(pattern, "", version) if pattern else version
