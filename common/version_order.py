"""Compare package versions by the rules of their ecosystem.

Each comparison returns -1, 0 or 1, and raises ``ValueError`` if the order is unknown.
"""

import re
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from itertools import takewhile, zip_longest
from typing import Any, Final

from packaging.version import InvalidVersion, Version

_NUMBERED: Final = re.compile(r"(?:go|[vV])?[0-9]")
_PLAIN: Final = re.compile(r"[0-9A-Za-z][0-9A-Za-z.+_~^-]*")
_SEMVER: Final = re.compile(
    r"(?:go|v)?([0-9]+(?:\.[0-9]+)*)(?:-([0-9A-Za-z.-]+))?(?:\+([0-9A-Za-z.-]+))?"
)
_NUMBERS: Final = re.compile(r"v?([0-9]+(?:\.[0-9]+)+|[0-9]+\Z)([0-9A-Za-z.+_~-]*)")
_EPOCH: Final = re.compile(r"(?:([0-9]+):)?(.*)")
_APK: Final = re.compile(
    r"([0-9]+(?:\.[0-9]+)*)(?:([a-z])([0-9]*))?((?:_[a-z]+[0-9]*)*)(?:~[0-9a-f]+)?(?:-r([0-9]+))?"
)
_APK_SUFFIXES: Final = ("alpha", "beta", "pre", "rc", "", "cvs", "svn", "git", "hg", "p")
_MAVEN_QUALIFIERS: Final = ("alpha", "beta", "milestone", "rc", "snapshot", "", "sp")
_MAVEN_ALIASES: Final = {"cr": "rc", "ga": "", "final": "", "release": ""}
_MAVEN_INITIALS: Final = {"a": "alpha", "b": "beta", "m": "milestone"}
_COMPOSER_STAGES: Final = {
    "dev": 0, "alpha": 1, "a": 1, "beta": 2, "b": 2, "rc": 3, "patch": 6, "pl": 6, "p": 6,
}  # fmt: skip
_COMPOSER_END, _COMPOSER_NUMBER = 4, 5

type _MavenItem = int | str | list[_MavenItem]


def compare_versions(ecosystem: str, version: str, bound: str) -> int:
    """Compare an installed version with the bound of a range, as the package manager does.

    Raises:
        ValueError: the two cannot be ordered.
    """
    if version == bound:
        return 0
    # Most package managers order any text, but a placeholder such as "unspecified" is no version.
    if bool(_NUMBERED.match(version)) != bool(_NUMBERED.match(bound)):
        raise ValueError(version)
    try:
        return _COMPARISONS.get(ecosystem, _compare_leading_numbers)(version, bound)
    except RecursionError:  # Each part of a Maven version can be a level of nesting.
        raise ValueError(version) from None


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


def _compare_semver(version: str, bound: str, *, orders_builds: bool = False) -> int:
    """Follow https://semver.org/#spec-item-11, with any number of numeric parts."""
    left, right = _SEMVER.fullmatch(version), _SEMVER.fullmatch(bound)
    if not left or not right:
        return _compare_leading_numbers(version.removeprefix("go"), bound.removeprefix("go"))

    def rank(match: re.Match[str]) -> tuple[Any, ...]:
        labels = [match[2], match[3] if orders_builds else None]
        return not match[2], [_rank_tokens(label.split(".") if label else []) for label in labels]

    numbers = (map(int, match[1].split(".")) for match in (left, right))
    return _compare_padded(next(numbers), next(numbers), 0) or _compare(rank(left), rank(right))


def _rank_tokens(tokens: Iterable[str]) -> list[tuple[int, int | str]]:
    """Numbers sort before text."""
    return [(0, int(token)) if token.isdigit() else (1, token) for token in tokens]


def _split_tokens(version: str) -> list[str]:
    return re.findall(r"[0-9]+|[A-Za-z]+", _parse(_PLAIN, version)[0])


def _compare_number_lists(version: str, bound: str) -> int:
    """In CRAN and Hackage, a version has only numbers, and 1.0 is before 1.0.0."""
    return _compare(*([int(part) for part in re.split(r"[.-]", text)] for text in (version, bound)))


def _compare_pep_440(version: str, bound: str) -> int:
    parsed = []
    for text in (version, bound):
        with suppress(InvalidVersion):
            parsed.append(Version(text))
    if len(parsed) == 1:
        raise ValueError(version)
    return _compare(*parsed) if parsed else _compare_older_python(version, bound)


def _compare_older_python(version: str, bound: str) -> int:
    """Order two versions from before PEP 440, such as 0.3m1, if a number is the first difference."""
    for left, right in zip(_split_tokens(version), _split_tokens(bound), strict=False):
        if left != right:
            return _compare(int(left), int(right))
    raise ValueError(version)


def _compare_gem(version: str, bound: str) -> int:
    """Follow ``Gem::Version``: letters mark a prerelease, and zeros before them do not count."""

    def split(text: str) -> Iterable[tuple[int, int | str]]:
        tokens = _split_tokens(text.removeprefix("v").replace("-", ".pre."))
        release = [int(token) for token in takewhile(str.isdigit, tokens)]
        rest = tokens[len(release) :]
        while release and not release[-1]:
            release.pop()
        yield from ((1, number) for number in release)
        yield from ((1, int(token)) if token.isdigit() else (0, token) for token in rest)

    return _compare_padded(split(version), split(bound), (1, 0))


def _compare_composer(version: str, bound: str) -> int:
    """Follow PHP's ``version_compare``. The order of a branch or an unknown suffix is unknown."""

    def split(text: str) -> Iterable[tuple[int, int]]:
        for token in _split_tokens(text.lower().removeprefix("v")):
            if token.isdigit():
                yield _COMPOSER_NUMBER, int(token)
            elif token in _COMPOSER_STAGES:
                yield _COMPOSER_STAGES[token], 0
            else:
                raise ValueError(text)

    # PHP does not know these stages in uppercase, but Composer does.
    if set(re.findall(r"ALPHA|BETA", f"{version} {bound}")) == {"ALPHA", "BETA"}:
        raise ValueError(version)
    return _compare_padded(split(version), split(bound), (_COMPOSER_END, 0))


def _compare_maven(version: str, bound: str) -> int:
    """Follow Maven's ``ComparableVersion``, where its releases agree.

    Only newer ones read ``.RC1`` as ``-RC1`` (https://issues.apache.org/jira/browse/MNG-7644).
    """
    older, newer = (
        _compare_maven_items(*(_parse_maven(text, is_older=is_older) for text in (version, bound)))
        for is_older in (True, False)
    )
    if older != newer:
        raise ValueError(version)
    return newer


def _parse_maven(version: str, *, is_older: bool) -> list[_MavenItem]:
    """Return nested lists. A hyphen, or a change between digits and letters, starts a sublist."""
    levels: list[list[_MavenItem]] = []
    text = re.sub(r"(?<=[.-])(?=[.-])", "0", _parse(_PLAIN, version)[0].lower())
    for match in re.finditer(r"([.-]?)([0-9]+|[^0-9.-]+)", text):
        separator, token = match.groups()
        if separator != "." or not (is_older or token.isdigit()):
            levels.append([])
        if text[match.end() :][:1].isdigit():
            token = _MAVEN_INITIALS.get(token, token)
        levels[-1].append(int(token) if token.isdigit() else _MAVEN_ALIASES.get(token, token))
    items: list[_MavenItem] = []
    for level in reversed(levels):
        while level and not level[-1]:
            level.pop()
        if level or not is_older or level is levels[0]:
            items = [*level, items] if items else level
    return items


def _compare_maven_items(left: _MavenItem | None, right: _MavenItem | None) -> int:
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
    order = compare(upstream, bound_upstream) or compare(revision, bound_revision)
    epoch_order = _compare(int(epoch or 0), int(bound_epoch or 0))
    # People and some tools omit the epoch, so a missing one does not prove that it is zero.
    if epoch_order and None in {epoch, bound_epoch} and epoch_order != order:
        raise ValueError(version)
    return epoch_order or order


def _split_epoch_and_revision(version: str) -> tuple[str | None, str, str]:
    epoch, rest = _parse(_EPOCH, version).groups()
    upstream, hyphen, revision = _parse(_PLAIN, rest)[0].rpartition("-")
    if hyphen and not revision:
        raise ValueError(version)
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
        suffixes = [*re.findall(r"_([a-z]+)([0-9]*)", match[4]), ("", "")]
        ranks = [(_APK_SUFFIXES.index(name), int(number or 0)) for name, number in suffixes]
        letter = match[2] or "", int(match[3] or 0)
        return int(first), numbers, letter, ranks, int(match[5] or 0)

    return _compare(rank(_parse(_APK, version)), rank(_parse(_APK, bound)))


_COMPARISONS: Final[dict[str, Callable[[str, str], int]]] = {
    **dict.fromkeys(("npm", "cargo", "golang", "hex", "swift"), _compare_semver),
    **dict.fromkeys(("cran", "hackage"), _compare_number_lists),
    "nuget": lambda version, bound: _compare_semver(version.lower(), bound.lower()),
    "pub": partial(_compare_semver, orders_builds=True),
    "gem": _compare_gem,
    "composer": _compare_composer,
    "pypi": _compare_pep_440,
    "maven": _compare_maven,
    "deb": lambda version, bound: _compare_with_epoch(version, bound, _compare_debian_part),
    "rpm": lambda version, bound: _compare_with_epoch(version, bound, _compare_rpm_part),
    "apk": _compare_apk,
}
