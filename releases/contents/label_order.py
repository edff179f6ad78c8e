"""Compare version labels: SemVer, PEP 440, CalVer, build numbers and ``git describe``.

A label does not name its scheme, so two labels have an order only where the usual readings agree.
For example, ``1.4.2-1`` is before ``1.4.2`` in SemVer, but after it as a package revision.
"""

import re
from contextlib import suppress
from itertools import zip_longest
from typing import Any, Final, NamedTuple

from packaging.version import InvalidVersion, Version

from catalog.artifacts.rebuild_labels import parse_build_label

_LABEL: Final = re.compile(r"(\D*)(\d+(?:\.\d+)*)([^+]*)\+?(.*)")
_DATE: Final = re.compile(r"(20\d\d)[-_](1[0-2]|0?[1-9])(?:[-_](\d\d?))?(?![\da-f])")
_COMPACT_DATE: Final = re.compile(r"(20\d\d)(0[1-9]|1[0-2])([0-3]\d)(?=\d{0,6}(?![\da-f]))")
_YEAR_LAST: Final = re.compile(r"(?:\d\d?[-_]\d\d?[-_]|[0-3]\d\.[0-3]\d\.)20\d\d(?!\d)")
_YEAR_FIRST: Final = re.compile(r"20\d\d\.")
_BUILD_PREFIX: Final = re.compile(r"[br#]?|(?:.*[-_./])?(?:v|build|ci|run|rev|rel|release)[-_./]?")
_DESCRIBE: Final = re.compile(r"-(\d+)-g(?=[\da-f]{4})")
# About one in 27 abbreviated hashes has only digits. Longer numbers are run IDs or timestamps.
_HASH: Final = re.compile(r"\d{7,8}|(?![abc]?\d{1,5}$|\d+$)g?[\da-f]{4,}")
_PEP_440: Final = re.compile(r"v?(?:\d+!)?\d+(?:\.\d+)+(?:\.?(?:a|b|rc|post|dev)\d+)*")
_SEMVER_PRERELEASE: Final = re.compile(r"-(?:0|[a-z][a-z-]*\.\d{1,6})(?:\.|$)")
_INITIAL: Final = re.compile(r"(?<![a-z])[abm](?=\d)")
_INITIALS: Final = {"a": "alpha", "b": "beta", "m": "milestone"}
_MIN_BUILD_NUMBER: Final = 100

# Negative stages precede the release, and positive ones follow it.
_STAGES: Final[dict[int | str, int]] = {
    **dict.fromkeys(("dev", "snapshot", "nightly", "canary", "next", "experimental", "ea"), -6),
    "alpha": -5, "beta": -4, "milestone": -3, "pre": -2, "preview": -2, "prerelease": -2,
    "rc": -1, "cr": -1,
    **dict.fromkeys(("", "final", "ga", "release"), 0),
    **dict.fromkeys(("hotfix", "hf", "fix", "patch", "p", "post", "sp"), 1),
    **dict.fromkeys(("r", "rev", "build", "rebuild", "commits"), 1),
}  # fmt: skip

type _Tokens = list[int | str]


class _Label(NamedTuple):
    """Only labels of the same ``series`` can be compared."""

    series: tuple[str, bool]
    numbers: list[int]
    suffix: _Tokens
    build: _Tokens


def compare_labels(first: str, second: str) -> int:
    """Return 1 if the first label is the newer one, -1 if it is the older one, and 0 if unknown."""
    one, other = parse_build_label(first), parse_build_label(second)
    if one.base == other.base:
        return _compare(one.number, other.number)
    return _compare_base_labels(one.base, other.base)


def _compare_base_labels(first: str, second: str) -> int:
    left, right = _parse(first.lower()), _parse(second.lower())
    if left is None or right is None or left.series != right.series:
        return 0
    public = [label.partition("+")[0] for label in (first, second)]
    if all(map(_PEP_440.fullmatch, public)):
        with suppress(InvalidVersion):
            if order := _compare(*map(Version, public)):
                return order
    shorter, longer = sorted((left.numbers, right.numbers), key=len)
    if len(shorter) == 1 < len(longer) and longer[0] < _MIN_BUILD_NUMBER <= shorter[0]:
        return 0
    for pair in zip_longest(left.numbers, right.numbers, fillvalue=0):
        if order := _compare(*pair):
            return order
    if left.suffix != right.suffix:
        return _compare_tokens(left.suffix, right.suffix)
    return _compare_tokens(left.build, right.build)


def _parse(label: str) -> _Label | None:
    match = _LABEL.match(label)
    if match is None or _YEAR_LAST.match(label, match.end(1)):
        return None
    prefix, numbers, suffix, build = match.groups()
    rest = numbers + suffix
    if date := _DATE.match(rest) or _COMPACT_DATE.match(rest):
        numbers, suffix = ".".join(filter(None, date.groups())), rest[date.end() :]
    elif "." not in numbers and (
        suffix[:1].isalpha()
        or _HASH.fullmatch(prefix + numbers)
        or not _BUILD_PREFIX.fullmatch(prefix)
    ):
        return None
    is_date = bool(_YEAR_FIRST.match(numbers))
    tokens = _tokenize(_DESCRIBE.sub(r"-commits\1-g", suffix.removeprefix("t")))  # T before a time
    if is_date and tokens and isinstance(tokens[0], int):
        tokens.insert(0, "build")
    elif not is_date and _SEMVER_PRERELEASE.match(suffix) and tokens[0] not in _STAGES:
        # A branch or channel, as in -login.3, is ordered only within itself and before the release.
        tokens = ["dev", *_tokenize(suffix.replace(".", ".dev.", 1))]
    series = (prefix.removesuffix("v"), is_date)
    return _Label(series, list(map(int, numbers.split("."))), tokens, _tokenize(build))


def _tokenize(text: str) -> _Tokens:
    """Split the text into numbers and words. A commit hash is one word."""
    tokens: _Tokens = []
    for part in re.findall(r"[a-z\d]+", text):
        if _HASH.fullmatch(part) and not _COMPACT_DATE.match(part):
            tokens.append(part)
        else:
            words = re.findall(r"\d+|\D+", _INITIAL.sub(lambda match: _INITIALS[match[0]], part))
            tokens += [int(word) if word.isdigit() else word for word in words]
    return tokens


def _compare_tokens(left: _Tokens, right: _Tokens) -> int:
    """The first difference decides. A number after an unknown word, as in ``py312``, has no order."""
    previous: int | str = ""
    for one, other in zip_longest(left, right, fillvalue=""):
        if one == other:
            previous = one
        elif isinstance(one, int) and isinstance(other, int):
            return _compare(one, other) if isinstance(previous, int) or previous in _STAGES else 0
        else:
            return _follows(one, other, previous) - _follows(other, one, previous)
    return 0


def _follows(token: int | str, other: int | str, previous: int | str) -> bool:
    if isinstance(token, int):
        return other == "" and (isinstance(previous, int) or bool(_STAGES.get(previous)))
    stage, other_stage = _STAGES.get(token), _STAGES.get(other)
    if stage is None:
        return False
    if _STAGES.get(previous, 0) < 0:  # SemVer: alpha < alpha.1 < alpha.beta
        return (other == "" and stage != 0) or (isinstance(other, int) and stage < 0)
    # SemVer sorts pre-releases alphabetically, so "dev" can be before or after "beta".
    return other_stage is not None and stage > other_stage and (stage >= 0 or token > str(other))


def _compare(left: Any, right: Any) -> int:
    return int(left > right) - int(left < right)
