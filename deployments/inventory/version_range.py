"""Version ranges such as ``>=2.0, <2.17.1 || 1.2``."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from common.version_order import compare_versions

PREFIX: Final = ""
"""The operator of a version that stands alone. It also matches longer versions: 2.14 matches 2.14.1."""

_VERSION: Final = r"(?:[vV]|go)?[0-9][0-9A-Za-z.+_~^:!-]*"
_CONSTRAINT: Final = re.compile(rf"(<=|>=|===?|!=|~>|~=|[<>=^~]|)({_VERSION})")
_WILDCARD: Final = re.compile(r"(?:\.[xX*+])+$|\*$")
_INTERVAL: Final = re.compile(rf"([\[(])\s*({_VERSION})?\s*,\s*({_VERSION})?\s*([\])])")
_SPAN: Final = re.compile(rf"(?:from\s+)?({_VERSION})\s+(?:-|to|through)\s+({_VERSION})")
_OPEN_END: Final = re.compile(rf"({_VERSION})\s+(?:and|or)\s+(?:(earlier|older|below)|later|newer)")
_WORDS: Final = {
    r"\b(?:before|prior to|below)\b": "<",
    r"\b(?:through|up to)\b": "<=",
    r"\bor\b": "||",
    r"\band\b|&&": ",",
}
_ACCEPTED_ORDERS: Final = {
    "<": {-1},
    "<=": {-1, 0},
    PREFIX: {0},
    "=": {0},
    "!=": {-1, 1},
    ">=": {0, 1},
    ">": {1},
}
_BUILD_SUFFIXES: Final = {
    **dict.fromkeys(("deb", "rpm", "alpm"), r"-[^-]*$"),
    **dict.fromkeys(("pypi", "pub"), r"\+.*$"),
    **dict.fromkeys(("composer", "cran", "hackage"), r"(?:\.0)+$"),
    "apk": r"-r[0-9]+$",
}
"""What an installed version can add to a release number and still be that release."""

Constraint = tuple[str, str]


@dataclass(frozen=True)
class VersionRange:
    """Alternatives, each a list of (operator, version) that must all hold."""

    alternatives: tuple[tuple[Constraint, ...], ...]

    @classmethod
    def parse(cls, text: str) -> VersionRange:
        """Parse a range.

        Raises:
            ValueError: with a message for the user.
        """
        text = text.replace("≤", "<=").replace("≥", ">=")
        text = _INTERVAL.sub(_rewrite_interval, re.sub(r"(?<=[\])])\s*,\s*(?=[\[(])", "||", text))
        text = _OPEN_END.sub(lambda match: f"{'<=' if match[2] else '>='}{match[1]}", text)
        text = _SPAN.sub(r">=\1 <=\2", text)
        for words, operator in _WORDS.items():
            text = re.sub(words, operator, text)
        return cls(tuple(each for part in text.split("||") for each in _parse_alternatives(part)))

    def __str__(self) -> str:
        return " or ".join(
            " and ".join(f"{operator or 'starting with'} {bound}" for operator, bound in each)
            for each in self.alternatives
        )

    def contains(self, ecosystem: str, version: str) -> bool | None:
        """Return whether the version is in the range, or None if it cannot be compared."""
        answers: set[bool | None] = set()
        for constraints in self.alternatives:
            results = {_satisfies(ecosystem, version, *constraint) for constraint in constraints}
            answers.add(False if False in results else None if None in results else True)
        return True if True in answers else None if None in answers else False


def _rewrite_interval(match: re.Match[str]) -> str:
    """Turn Maven's and NuGet's ``[1.0,2.0)`` into comparisons."""
    lower = f"{'>=' if match[1] == '[' else '>'}{match[2]}" if match[2] else ""
    upper = f"{'<=' if match[4] == ']' else '<'}{match[3]}" if match[3] else ""
    return f"{lower} {upper}"


def _parse_alternatives(text: str) -> list[tuple[Constraint, ...]]:
    """Several exact versions are alternatives. Several comparisons must all hold."""
    parts = re.sub(r"(?<=[<>=~^])\s+", "", text).replace(",", " ").split() or [""]
    constraints = [constraint for part in parts for constraint in _parse_constraint(part)]
    exact = [constraint for constraint in constraints if constraint[0] in {PREFIX, "="}]
    if exact and exact != constraints:
        raise ValueError(
            f"“{text.strip()}” combines an exact version with another condition. Use || for alternatives."
        )
    # Advisories write several ranges in a row, which no version could satisfy together.
    if any(sum(each.startswith(sign) for each, _ in constraints) > 1 for sign in "<>"):
        raise ValueError(
            f"“{text.strip()}” has several lower or upper bounds. Separate ranges with ||, as in "
            "“>=1.0, <1.4 || >=2.0, <2.3”."
        )
    return [(constraint,) for constraint in exact] or [tuple(constraints)]


def _parse_constraint(text: str) -> Iterator[Constraint]:
    bare, wildcards = _WILDCARD.subn("", text.rstrip("."))
    match = _CONSTRAINT.fullmatch(bare)
    operator, version = match.groups() if match else ("", "")
    operator = "=" if operator.startswith("=") else operator
    if not match or (wildcards and operator not in {PREFIX, "=", "^", ">="}):
        raise _build_error(text)
    if operator in _ACCEPTED_ORDERS:
        yield PREFIX if wildcards and operator == "=" else operator, version
        return
    numbers = [
        int(part) for part in re.findall(r"[0-9]+", re.split(r"(?<=[0-9])[^0-9.]", version)[0])
    ]
    if operator == "^":
        kept = next((place for place, number in enumerate(numbers, 1) if number), len(numbers))
    else:  # npm ends ~1.2 at 1.3, and the other package managers at 2. The wider range is safer.
        kept = len(numbers) - 1
    if not kept:
        raise _build_error(text)
    yield ">=", version
    yield "<", ".".join(map(str, [*numbers[: kept - 1], numbers[kept - 1] + 1]))


def _build_error(text: str) -> ValueError:
    return ValueError(
        f"“{text}” is not a version comparison. Enter a version such as “2.14”, or use <, <=, =, "
        "!=, >= or >, as in “>=2.0, <2.17.1”."
    )


def _satisfies(ecosystem: str, version: str, operator: str, bound: str) -> bool | None:
    # People omit the epoch and the revision, so "<=2.36" includes 1:2.36-9.
    release = version if ":" in bound else re.sub(r"^[0-9]+:", "", version)
    if operator == PREFIX and _starts_with(release, bound):
        return True
    accepted = _ACCEPTED_ORDERS[operator]
    if 0 in accepted and _is_same_release(ecosystem, release, bound):
        return True
    try:
        return (
            compare_versions(ecosystem, release if accepted == {0} else version, bound) in accepted
        )
    except ValueError:
        return None


def _starts_with(version: str, prefix: str) -> bool:
    """A number must be complete: 2.1 is not the start of 2.14."""
    version, prefix = (re.sub(r"^(?:go|v)", "", text.lower()) for text in (version, prefix))
    return version.startswith(prefix) and not (
        prefix[-1:].isdigit() and version[len(prefix) :][:1].isdigit()
    )


def _is_same_release(ecosystem: str, version: str, bound: str) -> bool:
    shortened = re.sub(_BUILD_SUFFIXES.get(ecosystem, "$"), "", version)
    if ecosystem == "composer":
        bound = re.sub(_BUILD_SUFFIXES[ecosystem], "", bound)
    try:
        return version == bound or compare_versions(ecosystem, shortened, bound) == 0
    except ValueError:
        return False
