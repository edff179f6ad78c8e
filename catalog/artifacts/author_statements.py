"""An author whom a person adds to a version is that person's statement, until someone else repeats it.

A statement excludes the author from approving at once. It changes an earlier change record only when it is
confirmed, so that one person cannot turn an honest approval into a self-approval.
"""

from collections.abc import Iterable, Mapping, Sequence
from itertools import combinations
from typing import Final

from django.utils import timezone

from catalog.access.delegations import load_delegations
from catalog.artifacts.authors import merge_authors
from catalog.models import ArtifactVersion, User

type Declarer = list[int]
"""The ID of the person who named an author, followed by those whose delegate they were."""
ADMITTED_KEY: Final = "admitted"
"""Beside the positions in ``author_statements``: the IDs of the people who vouched in person."""


def add_stated_authors(
    version: ArtifactVersion, authors: Sequence[Mapping[str, str]], by: User
) -> bool:
    """Change the locked version without saving it. Return whether anything is new.

    Args:
        by: the responsible user. What confirmed CI or Gatehouse itself adds needs no confirmation.
    """
    count, before = len(version.authors), dict(version.author_statements)
    version.authors = merge_authors(version.authors, authors)
    declarer = _get_declarer(version, by) if by.is_person else None
    for position in map(version.authors.index, authors):
        declarers = version.author_statements.get(str(position), [])
        if declarer is None:
            version.author_statements.pop(str(position), None)
        elif (declarers or position >= count) and by.pk not in get_declarer_ids(declarers):
            version.author_statements[str(position)] = [*declarers, declarer]
    return len(version.authors) > count or version.author_statements != before


def _get_declarer(version: ArtifactVersion, person: User) -> Declarer:
    delegations = load_delegations(version.artifact.project_id)
    return [person.pk, *sorted(delegations.principals_of(person.pk, timezone.now()))]


def add_admission(version: ArtifactVersion, person: User) -> None:
    """Note on the locked version that the person says they produced it. That needs no confirmation."""
    version.author_statements[ADMITTED_KEY] = sorted({*get_admitted_ids(version), person.pk})


def get_admitted_ids(version: ArtifactVersion) -> list[int]:
    return list(version.author_statements.get(ADMITTED_KEY, ()))


def get_stated_positions(version: ArtifactVersion) -> list[int]:
    return sorted(int(key) for key in version.author_statements if key != ADMITTED_KEY)


def get_declarers(version: ArtifactVersion, position: int) -> list[Declarer]:
    """Return who named the author at that position; empty if CI or an earlier version added them."""
    return list(version.author_statements.get(str(position), ()))


def get_declarer_ids(declarers: Iterable[Declarer]) -> list[int]:
    return list(dict.fromkeys(declarer[0] for declarer in declarers))


def is_confirmed(declarers: Sequence[Declarer]) -> bool:
    """A person and their delegate count once."""
    return any(set(first).isdisjoint(second) for first, second in combinations(declarers, 2))
