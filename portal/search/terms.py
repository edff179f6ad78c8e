"""SQL conditions that match the words of a query.

Each kind of condition needs its own kind of index on exactly the expression that it is given. See
``portal/migrations/0002_search_indexes.py``.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final

from portal.search.words import TRIGRAM_LENGTH, Word, split_parts

_MIN_TYPO_LENGTH: Final = 4
_HEX_PATTERN: Final = re.compile(r"(?:.*sha256:)?([0-9a-f]{7,64})")


class Parameters(dict[str, Any]):
    """The values of one SQL statement. User text reaches PostgreSQL only through ``bind``."""

    def bind(self, value: Any) -> str:
        """Add a value and return its placeholder."""
        name = f"value_{len(self)}"
        self[name] = value
        return f"%({name})s"


def escape_like(text: str) -> str:
    """Escape the wildcards of ``LIKE``."""
    return re.sub(r"[\\%_]", r"\\\g<0>", text)


def all_of(conditions: Iterable[str]) -> str:
    """Join conditions with ``AND``."""
    return f"({' AND '.join(conditions)})"


@dataclass(frozen=True)
class Condition:
    """A way in which a row ``t`` can match.

    Attributes:
        check: the SQL that decides whether one row matches.
        candidates: SQL that uses an index to find the rows to check. Empty if ``check`` does.
    """

    check: str
    candidates: str = ""


@dataclass(frozen=True)
class Terms:
    """One or more words, all of which a row must match."""

    words: tuple[Word, ...]
    parameters: Parameters

    @property
    def text(self) -> str:
        return " ".join(word.text for word in self.words)

    @property
    def hex_prefix(self) -> str:
        """The digits if the text can be the start of a digest or commit SHA, otherwise empty."""
        match = _HEX_PATTERN.fullmatch(self.text)
        return match[1] if match else ""

    def bind(self, value: Any) -> str:
        """Return a placeholder for the value."""
        return self.parameters.bind(value)

    def match_prefix(self, expression: str, prefix: str) -> str:
        """Match the start of an identifier. Uses a ``text_pattern_ops`` index."""
        return f"{expression} LIKE {self.bind(f'{escape_like(prefix)}%')}"

    def match_version(self, expression: str) -> list[str]:
        """Match a whole version, and its start. Separate, so that 1.20 cannot displace 1.2."""
        if len(self.words) > 1:
            return []
        bare = re.sub(r"^v(?=\d)", "", self.text)
        forms = [bare, f"v{bare}"] if bare[0].isdigit() else [bare]
        prefixes = " OR ".join(self.match_prefix(expression, form) for form in forms)
        return [f"{expression} = ANY({self.bind(forms)}::text[])", f"({prefixes})"]

    def match_name(self, expression: str) -> str:
        """Match anywhere in a lowercase name, with any separators. Uses a trigram index."""
        return all_of(self._match_in_name(expression, word.text) for word in self.words)

    def match_similar_name(self, expression: str) -> str:
        """Like ``match_name``, but allow typos in longer words. Numbers must be exact."""
        return all_of(
            f"({self._match_in_name(expression, part)} OR {self.bind(part)} <%% {expression})"
            if part.isalpha() and len(part) >= _MIN_TYPO_LENGTH
            else self._match_in_name(expression, part)
            for part in split_parts(self.text)
        )

    def _match_in_name(self, expression: str, text: str) -> str:
        parts = split_parts(text)
        if max(map(len, parts)) >= TRIGRAM_LENGTH:
            patterns = [f"%{'_'.join(parts)}%"]
        else:  # One or two characters occur in most names, so they must start a word.
            patterns = [f"{start}{escape_like(text)}%" for start in ("", "%-", "% ", r"%\_")]
        return f"{expression} LIKE ANY({self.bind(patterns)}::text[])"

    def match_words(self, expression: str) -> str:
        """Match the words and their other forms in prose. Uses no index."""
        return all_of(f"{expression} ~* {self.bind(word.pattern)}" for word in self.words)

    def match_full_text(self, expression: str) -> Condition:
        """Like ``match_words``, with a full-text index."""
        parts = [part for word in self.words for part in split_parts(word.root)]
        # The prefix of a number or a very short word would read a large part of the index.
        lexemes = [
            part if part.isdigit() else f"{part}:*"
            for part in parts
            if part.isdigit() or len(part) >= TRIGRAM_LENGTH
        ]
        vector = f"to_tsvector('simple', regexp_replace({expression}, '[^[:alnum:]]+', ' ', 'g'))"
        query = f"to_tsquery('simple', {self.bind(' & '.join(lexemes or parts))})"
        return Condition(self.match_words(expression), candidates=f"{vector} @@ {query}")

    def match_erasable_text(self, expression: str) -> Condition:
        """Like ``match_words``, with a trigram index on lowercase text that starts with a space.

        A full-text index keeps every word that it has ever held, even after ``VACUUM``.
        """
        roots = [word.root for word in self.words]
        indexable = [root for root in roots if len(split_parts(root)[0]) >= TRIGRAM_LENGTH]
        fragments = indexable or [f" {root}" for root in roots]
        conditions = [f"{expression} LIKE {self.bind(f'%{escape_like(f)}%')}" for f in fragments]
        return Condition(self.match_words(expression), candidates=all_of(conditions))
