"""Convert search text into a PostgreSQL ``tsquery``.

An event's description is rendered from its template, its data and disclosed names, but only the
data is indexed. At search time, template words are expanded to event types and user names to
pseudonyms.
"""

import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from functools import cache
from string import Formatter
from typing import Final

from assurance.log.names import known_by
from audit import sentences

MOST_WORDS: Final = 12
_LONGEST: Final = 100  # audit_words_of truncates words to this length
_BETWEEN: Final = re.compile(r"[^\w.:/@+-]+")
_EDGES: Final = "._:/@+-…"
_COMMON: Final = frozenset(
    {
        "a",
        "an",
        "and",
        "as",
        "at",
        "be",
        "by",
        "for",
        "from",
        "in",
        "is",
        "it",
        "of",
        "on",
        "or",
        "that",
    }
    | {"the", "to", "was", "with"}
)


@dataclass(frozen=True)
class Term:
    """A search word to include or exclude."""

    word: str
    excluded: bool = False


def terms_of(text: str) -> list[Term]:
    """Split search text into terms, dropping stop words. A leading hyphen excludes a word."""
    terms = [
        Term(word, excluded=chunk.startswith("-"))
        for chunk in text.lower().replace("sha256:", "").split()
        for piece in _BETWEEN.split(chunk)
        if (word := piece.strip(_EDGES)[:_LONGEST])
    ]
    significant = [term for term in terms if term.word not in _COMMON]
    return list(dict.fromkeys(significant or terms))[:MOST_WORDS]


def tsquery_of(terms: Iterable[Term]) -> str:
    """Build the ``tsquery`` text. Runs one query to resolve names."""
    term_list = list(terms)
    pseudonyms = known_by([term.word for term in term_list])
    return " & ".join(_one(term, pseudonyms.get(term.word, ())) for term in term_list)


def _one(term: Term, pseudonyms: Collection[str]) -> str:
    alternatives = [
        f"{_quoted(term.word)}:*",
        *map(_quoted, [*_types_saying(term.word), *pseudonyms]),
    ]
    return f"{'!' if term.excluded else ''}({' | '.join(alternatives)})"


def _types_saying(word: str) -> list[str]:
    """Return the event types whose description has a word that starts with ``word``."""
    return [
        name
        for name, words in _said().items()
        if any(candidate.startswith(word) for candidate in words)
    ]


def _said() -> Mapping[str, frozenset[str]]:
    return _words_of_templates(tuple(sentences.sentence_templates().items()))


@cache
def _words_of_templates(templates: tuple[tuple[str, str], ...]) -> Mapping[str, frozenset[str]]:
    return {
        name: frozenset(
            re.findall(r"\w+", " ".join(text for text, *_ in Formatter().parse(template)).lower())
        )
        for name, template in templates
    }


def _quoted(lexeme: str) -> str:
    escaped = lexeme.replace("\\", "\\\\").replace("'", "''")
    return f"'{escaped}'"
