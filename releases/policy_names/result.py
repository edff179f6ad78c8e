"""The result of checking one name or pattern."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from difflib import get_close_matches
from typing import Any, Final

from common.text_lists import join_first
from releases.policy_names.terms import Term, TermKind, list_terms

_PLAIN_KINDS: Final = frozenset(
    {TermKind.USER, TermKind.TEAM, TermKind.PACKAGE, TermKind.ENVIRONMENT}
)


@dataclass(frozen=True)
class NameCheck:
    """What a term matches, or why it matches nothing. With neither, there was nothing to compare it with.

    Attributes:
        is_mistake: whether no later build could make it work. Forms reject it.
    """

    term: Term
    matches: Sequence[str] = ()
    problem: str = ""
    is_mistake: bool = False

    @property
    def warning(self) -> str:
        return f"{self.term.rule}: {self.problem}" if self.problem else ""

    @property
    def summary(self) -> str:
        return join_first(self.matches, limit=3)


@dataclass(frozen=True)
class NameChecks:
    """The results for a document, or for one of its rules."""

    rows: Sequence[NameCheck] = ()

    @property
    def warnings(self) -> list[str]:
        return list(dict.fromkeys(row.warning for row in self.rows if row.problem))

    @property
    def shown(self) -> list[NameCheck]:
        """The rows whose matches say more than their name."""
        return [row for row in self.rows if row.term.kind not in _PLAIN_KINDS]

    def under(self, path: str) -> NameChecks:
        return NameChecks([row for row in self.rows if row.term.path.startswith(f"{path}.")])

    def find_new_mistakes(self, earlier: Mapping[str, Any] | None) -> list[NameCheck]:
        """Return the mistakes that the earlier document lacks, so that an old one blocks no other edit."""
        known = {(term.kind, term.value) for term in list_terms(earlier)} if earlier else set()
        mistakes = (row for row in self.rows if row.is_mistake)
        return [row for row in mistakes if (row.term.kind, row.term.value) not in known]


def build_mistake(term: Term, problem: str) -> NameCheck:
    return NameCheck(term, problem=problem, is_mistake=True)


def suggest_spelling(name: str, known: Iterable[str]) -> str:
    """Return a question that offers the most similar name, with a leading space, or nothing."""
    by_lowercase = {row.lower(): row for row in known}
    close = get_close_matches(name.lower(), by_lowercase, n=1, cutoff=0.65)
    return f" Did you mean {by_lowercase[close[0]]}?" if close else ""
