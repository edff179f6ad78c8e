"""Whether an advisory's entry contains a version (https://ossf.github.io/osv-schema/#evaluation)."""

import re
from collections.abc import Iterable, Iterator, Sequence
from functools import cmp_to_key, lru_cache, partial
from itertools import zip_longest
from typing import Final, NamedTuple, TypedDict

from common.version_order import compare_versions
from deployments.advisories.states import MatchReason

Event = tuple[str, str]
"""A kind, such as ``introduced``, and a version."""
_NO_END: Final[Event] = ("", "")
_LOWEST: Final = "0"


class Entry(TypedDict, total=False):
    """The stored form of an element of ``affected``. Empty values are omitted."""

    name: str
    """The group and artifact ID of a Maven package."""
    versions: str
    """Separated by spaces, which takes a fraction of a list's memory."""
    ranges: list[list[Event]]
    last_known: Event
    """The end of an interval that states none."""
    has_other_numbering: bool
    is_other_platform: bool
    """Whether it is about one platform of a .NET runtime whose name states none."""
    stream: str
    """The RPM module stream."""
    needs_subscription: bool
    is_quiet: bool
    is_malware: bool
    rating: tuple[int, str]
    """The rank of the severity's source, where the lowest is preferred, and the severity."""


class Hit(NamedTuple):
    """The version is affected, unless there is a doubt."""

    fixed_in: str = ""
    doubt: str = ""


def find_hits(entry: Entry, ecosystem: str, version: str) -> list[Hit]:
    """Return nothing if the version is not affected."""
    hits: list[Hit] = []
    for events in entry.get("ranges", ()):
        try:
            hits += _iter_hits(entry, events, ecosystem, version)
        except ValueError:
            hits.append(Hit(doubt=MatchReason.UNORDERED_VERSION))
    if "versions" in entry and all(hit.doubt for hit in hits):
        if _is_listed(entry["versions"], ecosystem, version):
            return [Hit(hit.fixed_in) for hit in hits] or [Hit()]
        if not re.fullmatch(r"(?:go|[vV])?[0-9][\w.+~:!^-]*", version):
            hits.append(Hit(doubt=MatchReason.UNORDERED_VERSION))
    return hits


def pick_highest(ecosystem: str, versions: Iterable[str]) -> str:
    """Return the highest of the versions, or an empty string if there is none."""
    distinct = sorted(set(versions) - {""})
    try:
        return max(distinct, key=cmp_to_key(partial(_compare_bounds, ecosystem)), default="")
    except ValueError:
        return distinct[-1]


def _iter_hits(
    entry: Entry, events: Sequence[Event], ecosystem: str, version: str
) -> Iterator[Hit]:
    limits = [bound for kind, bound in events if kind == "limit"]
    if (
        limits
        and "*" not in limits
        and all(_compare(ecosystem, version, b) in {0, 1} for b in limits)
    ):
        return
    for start, stated_end in _pair_events([e for e in events if e[0] != "limit"], ecosystem):
        kind, end = stated_end if stated_end[0] else entry.get("last_known", _NO_END)
        from_start = 1 if start == _LOWEST else _compare(ecosystem, version, start)
        from_end = _compare(ecosystem, version, end) if kind else -1
        if from_start == -1 or from_end == 1 or (from_end == 0 and kind != "last_affected"):
            continue
        fixed_in = end if kind == "fixed" else ""
        if from_start is None or from_end is None:
            yield Hit(fixed_in, MatchReason.UNORDERED_VERSION)
        elif not kind and "has_other_numbering" in entry:
            yield Hit(doubt=MatchReason.OTHER_NUMBERING)
        elif ecosystem == "rpm" and end and not _is_same_stream(version, end, entry.get("stream")):
            yield Hit(doubt=MatchReason.OTHER_STREAM)
        else:
            yield Hit(fixed_in)


def _pair_events(events: Sequence[Event], ecosystem: str) -> Iterator[tuple[str, Event]]:
    """Yield the intervals. Sorting would lose overlapping ones, so alternating events keep their order."""
    if all((kind == "introduced") == (index % 2 == 0) for index, (kind, _) in enumerate(events)):
        for first, last in zip_longest(events[::2], events[1::2], fillvalue=_NO_END):
            yield first[1], last
        return
    rank = cmp_to_key(partial(_compare_bounds, ecosystem))
    start = None if any(kind == "introduced" for kind, _ in events) else _LOWEST
    # At the same version, the kinds sort as they apply: fixed, introduced, last_affected.
    for kind, bound in sorted(events, key=lambda event: (rank(event[1]), event[0])):
        if kind == "introduced":
            start = start or bound
        elif start:
            yield start, (kind, bound)
            start = None
    if start:
        yield start, _NO_END


@lru_cache(maxsize=10_000)
def _compare(ecosystem: str, version: str, bound: str) -> int | None:
    try:
        return compare_versions(ecosystem, version, _add_epoch(ecosystem, bound))
    except ValueError:
        return None


def _compare_bounds(ecosystem: str, left: str, right: str) -> int:
    if _LOWEST in {left, right}:
        return (left != _LOWEST) - (right != _LOWEST)
    return compare_versions(ecosystem, _add_epoch(ecosystem, left), _add_epoch(ecosystem, right))


def _add_epoch(ecosystem: str, bound: str) -> str:
    """A report may omit an epoch, but an advisory omits only zero."""
    return f"0:{bound}" if ecosystem in {"deb", "rpm"} and ":" not in bound else bound


def _is_listed(versions: str, ecosystem: str, version: str) -> bool:
    """Compare by the ecosystem's rules, where ``3.2`` can equal ``3.2.0``."""
    numbers = _extract_numbers(version)
    return any(
        listed == version or _compare(ecosystem, version, listed) == 0
        for listed in versions.split()
        if _extract_numbers(listed) == numbers
    )


@lru_cache(maxsize=10_000)
def _extract_numbers(version: str) -> list[str]:
    return re.findall(r"[1-9][0-9]*", version.partition("+")[0])


def _is_same_stream(version: str, bound: str, stream: str | None) -> bool:
    """Reports do not name an RPM's module stream, so look for it in the version."""
    if ".module" not in version or ".module" not in bound:
        return ".module" not in version + bound
    # A bundled package has the stream in its release: npm 10.8.2-1.20.18.2 belongs to nodejs:20.
    for prefix in (r"^(?:[0-9]+:)?", r"-[0-9]+\.") if stream else ():
        if re.search(pattern := rf"{prefix}{re.escape(stream or '')}[.-]", bound):
            return bool(re.search(pattern, version))
    left, right = (re.split(r"[.-]", text.rpartition(":")[2])[:2] for text in (version, bound))
    return left == right
