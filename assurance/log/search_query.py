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

from assurance.log.user_name_search import find_pseudonyms_by_name
from audit.reading import descriptions

MAX_TERMS: Final = 12
_MAX_WORD_LENGTH: Final = 100  # audit_words_of truncates words to this length
_SEPARATORS: Final = re.compile(r"[^\w.:/@+-]+")
_TRIMMED_CHARS: Final = "._:/@+-…"
_STOP_WORDS: Final = frozenset(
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
class SearchTerm:
    """A search word to include or exclude."""

    word: str
    excluded: bool = False


def parse_search_terms(text: str) -> list[SearchTerm]:
    """Split search text into terms, dropping stop words. A leading hyphen excludes a word."""
    terms = [
        SearchTerm(word, excluded=chunk.startswith("-"))
        for chunk in text.lower().replace("sha256:", "").split()
        for piece in _SEPARATORS.split(chunk)
        if (word := piece.strip(_TRIMMED_CHARS)[:_MAX_WORD_LENGTH])
    ]
    significant = [term for term in terms if term.word not in _STOP_WORDS]
    return list(dict.fromkeys(significant or terms))[:MAX_TERMS]


def build_tsquery(terms: Iterable[SearchTerm]) -> str:
    """Build the ``tsquery`` text. Runs one query to resolve names."""
    term_list = list(terms)
    pseudonyms = find_pseudonyms_by_name([term.word for term in term_list])
    return " & ".join(_build_clause(term, pseudonyms.get(term.word, ())) for term in term_list)


def _build_clause(term: SearchTerm, pseudonyms: Collection[str]) -> str:
    alternatives = [
        f"{_quote_lexeme(term.word)}:*",
        *map(_quote_lexeme, [*_find_event_types(term.word), *pseudonyms]),
    ]
    return f"{'!' if term.excluded else ''}({' | '.join(alternatives)})"


def _find_event_types(word: str) -> list[str]:
    """Return the event types whose description has a word that starts with ``word``."""
    return [
        name
        for name, words in _get_template_words().items()
        if any(candidate.startswith(word) for candidate in words)
    ]


def _get_template_words() -> Mapping[str, frozenset[str]]:
    return _split_templates(tuple(descriptions.get_description_templates().items()))


@cache
def _split_templates(templates: tuple[tuple[str, str], ...]) -> Mapping[str, frozenset[str]]:
    return {
        name: frozenset(
            re.findall(r"\w+", " ".join(text for text, *_ in Formatter().parse(template)).lower())
        )
        for name, template in templates
    }


def _quote_lexeme(lexeme: str) -> str:
    escaped = lexeme.replace("\\", "\\\\").replace("'", "''")
    return f"'{escaped}'"
