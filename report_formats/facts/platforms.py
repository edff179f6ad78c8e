"""Identifies the platform that a report describes, so that another platform's report is not a rerun.

Formats reveal different attributes, so a platform is a set of `attribute:value` markers, such as
`os:linux` and `arch:arm64`. A report of several files has the markers of all of them.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable
from typing import Final

type Platform = frozenset[str]

_SPELLINGS: Final = {
    "os:linux": "linux|ubuntu",
    "os:windows": "windows|win(?:32|64|32nt)?",
    "os:darwin": "darwin|mac(?: ?osx?)?|osx",
    **{f"os:{name}": name for name in ("freebsd", "android", "ios")},
    **{f"distribution:{name}": name for name in ("alpine", "debian", "ubuntu", "fedora", "rhel")},
    "arch:amd64": "amd64|x86[_-]64|x64",
    "arch:386": "i[36]86|x86(?![_-]64)|(?<=linux.)386",
    "arch:arm64": "arm64(?:v8)?|aarch64",
    "arch:arm": "arm(?:32)?(?:v[567]l?|hf|el)?",
    "arch:ppc64le": "ppc64le|ppc64el",
    "arch:ppc64": "ppc64",
    "arch:s390x": "s390x",
    "arch:riscv64": "riscv64",
    "arch:mips64le": "mips64le|mips64el",
    "arch:loong64": "loong64|loongarch64",
    **{f"variant:v{number}": f"arm(?:32)?[/_ -]?v{number}l?" for number in (5, 6, 7)},
}
_PATTERNS: Final = {
    marker: re.compile(rf"(?<![a-z0-9])(?:{spellings})(?![a-z0-9])")
    for marker, spellings in _SPELLINGS.items()
}
_MAX_TEXT_LENGTH: Final = 500
_DIGEST: Final = re.compile(r"sha256:[0-9a-f]{64}")
_PACKAGE_ARCHITECTURE: Final = re.compile(
    r"pkg:(?:deb|rpm|apk|alpm|alpine)/.*[?&]arch=(?!all|any|noarch|src)([a-z0-9_]{1,20})"
)


def parse_platform(*texts: str) -> Platform:
    """Return the systems and architectures named in texts such as `linux/arm/v7` or `scan-x64.json`."""
    text = " ".join(part[-_MAX_TEXT_LENGTH:] for part in texts).lower()
    return frozenset(marker for marker, pattern in _PATTERNS.items() if pattern.search(text))


def build_digest_markers(attribute: str, digests: Iterable[str]) -> Platform:
    return frozenset(f"{attribute}:{digest}" for digest in digests if _DIGEST.fullmatch(digest))


def add_image_id(platform: Platform, image_id: str, *, is_pushed: bool) -> Platform:
    """Add the digest of an image's configuration, which differs between all platforms.

    A job that builds its own image gets a new ID in every run, so there the architecture decides.
    """
    if not is_pushed and "arch" in _group_markers(platform):
        return platform
    return platform | build_digest_markers("image", [image_id])


def infer_platform(purls: Iterable[str]) -> Platform:
    """Return the architecture of most system packages."""
    names = Counter(match[1] for match in map(_PACKAGE_ARCHITECTURE.match, purls) if match)
    if not names:
        return frozenset()
    name = max(sorted(names), key=names.__getitem__)
    # The name itself tells armel from armhf, whose variants depend on the distribution.
    return parse_platform(name) | {f"packages:{name}"}


def with_defaults(platform: Iterable[str], defaults: Platform) -> Platform:
    """Add the defaults of the attributes that the platform lacks."""
    merged = _group_markers(defaults) | _group_markers(platform)
    return frozenset[str]().union(*merged.values())


def covers_platform(later: Platform, earlier: Platform) -> bool:
    """Return whether `later` includes all of `earlier`, in the attributes that both state."""
    now, before = _group_markers(later), _group_markers(earlier)
    shared = now.keys() & before.keys()
    # One image has several manifest digests if it was copied, but only one ID.
    return all(before[name] <= now[name] for name in shared & {"image"} or shared)


def _group_markers(platform: Iterable[str]) -> dict[str, set[str]]:
    groups = defaultdict(set)
    for marker in platform:
        groups[marker.partition(":")[0]].add(marker)
    return dict(groups)
