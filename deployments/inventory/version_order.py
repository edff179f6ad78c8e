"""Compare package versions by the rules of their ecosystem.

Each comparison returns -1, 0 or 1, and raises ``ValueError`` if the order is unknown.
"""

import re
from collections.abc import Callable, Iterable
from itertools import zip_longest
from typing import Any, Final, TypeAlias

import semver
from packaging.version import Version

_PLAIN: Final = re.compile(r"[0-9][0-9A-Za-z.+_~^-]*")
_NUMBERS: Final = re.compile(r"v?([0-9]+(?:\.[0-9]+)+|[0-9]+\Z)([0-9A-Za-z.+_~-]*)")
_EPOCH: Final = re.compile(r"(?:([0-9]+):)?(.*)")
_APK: Final = re.compile(
    r"([0-9]+(?:\.[0-9]+)*)([a-z]?)((?:_[a-z]+[0-9]*)*)(?:~[0-9a-f]+)?(?:-r([0-9]+))?"
)
_APK_SUFFIXES: Final = ("alpha", "beta", "pre", "rc", "", "cvs", "svn", "git", "hg", "p")
_MAVEN_QUALIFIERS: Final = ("alpha", "beta", "milestone", "rc", "snapshot", "", "sp")
_MAVEN_ALIASES: Final = {"cr": "rc", "ga": "", "final": "", "release": ""}
_MAVEN_INITIALS: Final = {"a": "alpha", "b": "beta", "m": "milestone"}

_MavenItem: TypeAlias = "int | str | list[_MavenItem]"


def compare_versions(ecosystem: str, version: str, bound: str) -> int:
    """Compare an installed version with the bound of a range.

    A bound without a distribution revision equals every revision of that version.

    Raises:
        ValueError: the two cannot be ordered.
    """
    if version == bound:
        return 0
    return _COMPARISONS.get(ecosystem, _compare_leading_numbers)(version, bound)


def _compare(left: Any, right: Any) -> int:
    return int(left > right) - int(left < right)


def _compare_padded(left: Iterable[Any], right: Iterable[Any], padding: Any) -> int:
    pairs = zip_longest(left, right, fillvalue=padding)
    return next((_compare(first, second) for first, second in pairs if first != second), 0)


def _parse(pattern: re.Pattern[str], version: str) -> re.Match[str]:
    if match := pattern.fullmatch(version):
        return match
    raise ValueError(version)


def _compare_leading_numbers(version: str, bound: str) -> int:
    """Order what all schemes agree on. A suffix can mean earlier (``-rc1``) or later (``-r1``)."""
    left, right = _parse(_NUMBERS, version), _parse(_NUMBERS, bound)
    order = _compare_padded(map(int, left[1].split(".")), map(int, right[1].split(".")), 0)
    if not order and left[2] != right[2]:
        raise ValueError(version)
    return order


def _compare_semver(version: str, bound: str) -> int:
    texts = [text.removeprefix("go").removeprefix("v") for text in (version, bound)]
    try:
        left, right = (semver.Version.parse(text, optional_minor_and_patch=True) for text in texts)
    except ValueError:
        return _compare_leading_numbers(*texts)
    return left.compare(right)


def _compare_pep_440(version: str, bound: str) -> int:
    left, right = Version(version), Version(bound)
    return _compare(left if right.local else Version(left.public), right)


def _compare_maven(version: str, bound: str) -> int:
    """Follow Maven's ``ComparableVersion``."""
    return _compare_maven_items(_parse_maven(version), _parse_maven(bound))


def _parse_maven(version: str) -> list[_MavenItem]:
    """Return nested lists. A hyphen, a qualifier, or a number after a qualifier starts a sublist."""
    levels: list[list[_MavenItem]] = []
    text = _parse(_PLAIN, version)[0].lower()
    for match in re.finditer(r"([.-]?)([0-9]+|[^0-9.-]+)", text):
        separator, token = match.groups()
        if separator != "." or not token.isdigit():
            levels.append([])
        if text[match.end() :][:1].isdigit():
            token = _MAVEN_INITIALS.get(token, token)
        levels[-1].append(int(token) if token.isdigit() else _MAVEN_ALIASES.get(token, token))
    items: list[_MavenItem] = []
    for level in reversed(levels):
        while level and not level[-1]:
            level.pop()
        items = [*level, items] if items else level
    return items


def _compare_maven_items(left: "_MavenItem | None", right: "_MavenItem | None") -> int:
    """A missing item counts as the empty value of the other item's type."""
    if left is None:
        return 0 if right is None else -_compare_maven_items(right, None)
    first, second = left, type(left)() if right is None else right
    if isinstance(first, list) and isinstance(second, list):
        return next(filter(None, (_compare_maven_items(*p) for p in zip_longest(first, second))), 0)
    return _compare(_rank_maven_item(first), _rank_maven_item(second))


def _rank_maven_item(item: _MavenItem) -> tuple[int, int, str]:
    """Qualifiers sort before sublists, and those before numbers."""
    if isinstance(item, str):
        is_known = item in _MAVEN_QUALIFIERS
        return 0, _MAVEN_QUALIFIERS.index(item) if is_known else len(_MAVEN_QUALIFIERS), item
    return (1, 0, "") if isinstance(item, list) else (2, item, "")


def _compare_with_epoch(version: str, bound: str, compare: Callable[[str, str], int]) -> int:
    """Compare ``[epoch:]upstream[-revision]``."""
    (epoch, upstream, revision), (bound_epoch, bound_upstream, bound_revision) = (
        _split_epoch_and_revision(text) for text in (version, bound)
    )
    order = compare(upstream, bound_upstream)
    if not order and bound_revision:
        order = compare(revision, bound_revision)
    epoch_order = _compare(int(epoch or 0), int(bound_epoch or 0))
    # People and some tools omit the epoch, so a missing one does not prove that it is zero.
    if epoch_order and None in {epoch, bound_epoch} and epoch_order != order:
        raise ValueError(version)
    return epoch_order or order


def _split_epoch_and_revision(version: str) -> tuple[str | None, str, str]:
    epoch, rest = _parse(_EPOCH, version).groups()
    upstream, hyphen, revision = _parse(_PLAIN, rest)[0].rpartition("-")
    return (epoch, upstream, revision) if hyphen else (epoch, rest, "")


def _compare_debian_part(left: str, right: str) -> int:
    """Follow Debian Policy 5.6.12: a tilde sorts before the end, and letters before other characters."""

    def split(text: str) -> Iterable[tuple[list[int], int]]:
        for letters, digits in re.findall(r"([^0-9]*)([0-9]*)", text):
            ranks = [-1 if c == "~" else ord(c) + (0 if c.isalpha() else 256) for c in letters]
            yield [*ranks, 0], int(digits or 0)

    return _compare_padded(split(left), split(right), ([0], 0))


def _compare_rpm_part(left: str, right: str) -> int:
    """Follow ``rpmvercmp``: tilde, end, caret, letters and numbers, in ascending order."""

    def split(text: str) -> Iterable[tuple[int, int | str]]:
        for token in re.findall(r"[0-9]+|[A-Za-z]+|[~^]", text):
            yield (3, int(token)) if token.isdigit() else ({"~": -1, "^": 1}.get(token, 2), token)

    return _compare_padded(split(left), split(right), (0, ""))


def _compare_apk(version: str, bound: str) -> int:
    """Compare ``numbers[letter][_suffix…][-rN]``."""

    def rank(match: re.Match[str]) -> tuple[Any, ...]:
        first, *others = match[1].split(".")
        # After the first number, one with a leading zero is compared as text.
        numbers = [(0, part) if part.startswith("0") else (1, int(part)) for part in others]
        suffixes = [*re.findall(r"_([a-z]+)([0-9]*)", match[3]), ("", "")]
        ranks = [(_APK_SUFFIXES.index(name), int(number or 0)) for name, number in suffixes]
        return int(first), numbers, match[2], ranks

    left, right = _parse(_APK, version), _parse(_APK, bound)
    order = _compare(rank(left), rank(right))
    return order if order or right[4] is None else _compare(int(left[4] or 0), int(right[4]))


_COMPARISONS: Final[dict[str, Callable[[str, str], int]]] = {
    **dict.fromkeys(("npm", "cargo", "golang", "nuget", "hex", "pub", "swift"), _compare_semver),
    "pypi": _compare_pep_440,
    "maven": _compare_maven,
    "deb": lambda version, bound: _compare_with_epoch(version, bound, _compare_debian_part),
    "rpm": lambda version, bound: _compare_with_epoch(version, bound, _compare_rpm_part),
    "apk": _compare_apk,
}
