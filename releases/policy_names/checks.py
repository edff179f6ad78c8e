"""Check every name and pattern in a policy document."""

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from common.path_syntax import describe_foreign_syntax
from releases.policy_names.artifacts import check_artifact, check_environment
from releases.policy_names.licenses import check_license, check_package
from releases.policy_names.metrics import check_measured_name
from releases.policy_names.paths import check_path
from releases.policy_names.people import NamedPeople
from releases.policy_names.recent_builds import RecentBuilds
from releases.policy_names.result import NameCheck, NameChecks
from releases.policy_names.terms import Term, TermKind, list_terms

_SELF_CONTAINED_KINDS: Final = frozenset(
    {
        TermKind.ALLOWED_LICENSE,
        TermKind.DENIED_LICENSE,
        TermKind.PACKAGE,
        TermKind.USER,
        TermKind.TEAM,
    }
)


def check_names(document: Mapping[str, Any], builds: RecentBuilds) -> NameChecks:
    """Return a result for each term of a valid document. A repeated term is checked once."""
    terms = list_terms(document)
    people = NamedPeople(terms)
    results: dict[object, NameCheck] = {}
    checks = []
    for term in terms:
        key = (term.kind, term.value, term.selector)
        if key not in results:
            results[key] = _check_term(term, builds, people)
        checks.append(replace(results[key], term=term))
    return NameChecks(checks)


def select_with_mistakes[KeyT](
    documents: Mapping[KeyT, Mapping[str, Any]], builds: RecentBuilds
) -> list[KeyT]:
    """Return the keys of the documents with a mistake, in a constant number of queries."""
    terms = {key: list(filter(_may_be_mistake, list_terms(row))) for key, row in documents.items()}
    people = NamedPeople([term for rows in terms.values() for term in rows])
    return [
        key
        for key, rows in terms.items()
        if any(_check_term(term, builds, people).is_mistake for term in rows)
    ]


def _may_be_mistake(term: Term) -> bool:
    """Leave out the terms that only builds can show to be wrong."""
    if term.kind in {TermKind.PATH, TermKind.BOT_PATH}:
        return bool(describe_foreign_syntax(term.value))
    if term.kind is TermKind.ARTIFACT:
        return not re.fullmatch(r"[\w*-]+", term.value)
    return term.kind in _SELF_CONTAINED_KINDS


def _check_term(term: Term, builds: RecentBuilds, people: NamedPeople) -> NameCheck:  # noqa: PLR0911 -- one for each kind
    match term.kind:
        case TermKind.PATH | TermKind.BOT_PATH:
            return check_path(term, builds)
        case TermKind.ARTIFACT:
            return check_artifact(term, builds)
        case TermKind.ENVIRONMENT:
            return check_environment(term, builds)
        case TermKind.ALLOWED_LICENSE | TermKind.DENIED_LICENSE:
            return check_license(term)
        case TermKind.PACKAGE:
            return check_package(term)
        case TermKind.USER:
            return people.check_user(term)
        case TermKind.TEAM:
            return people.check_team(term)
        case _:
            return check_measured_name(term, builds)
