"""Rank a result by how well its names match. Other rows have no influence, so none can leak."""

from collections.abc import Sequence
from difflib import SequenceMatcher
from enum import IntEnum

from portal.search.source import Result
from portal.search.words import split_parts


class Match(IntEnum):
    """The quality of a match, best first."""

    WHOLE_NAME = 0
    START_OF_WORD = 1
    INSIDE_NAME = 2
    TEXT = 3


def get_match(result: Result, query: Sequence[str]) -> Match:
    """Compare the parts of the query with the result's names, alone and with its project's slug."""
    project = split_parts(result.project)
    names = [split_parts(name) for name in result.names]
    wanted = sorted(query)
    if any(wanted in (sorted(name), sorted(name + project)) for name in names):
        return Match.WHOLE_NAME
    own = [part for name in names for part in name]
    for match, test in ((Match.START_OF_WORD, str.startswith), (Match.INSIDE_NAME, str.count)):
        unmatched = [word for word in query if not any(test(part, word) for part in own)]
        in_project = all(any(test(part, word) for part in project) for word in unmatched)
        if len(unmatched) < len(query) and in_project:
            return match
    return Match.TEXT


def count_incomplete_words(result: Result, query: Sequence[str]) -> int:
    """Return a tiebreaker that puts ``log4j-core`` before ``log4js`` for the query "log4j"."""
    return len(set(query).difference(*map(split_parts, result.names)))


def get_distance(result: Result, query: Sequence[str]) -> float:
    """Return how much the closest name differs from a misspelled query, from 0 to 1."""
    text = " ".join(query)
    names = [*result.names, *(f"{result.project} {name}" for name in result.names)]
    ratios = (SequenceMatcher(None, text, " ".join(split_parts(name))).ratio() for name in names)
    return 1 - max(ratios, default=0)
