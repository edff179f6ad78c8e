"""Who was whose delegate in a project, and when.

A delegation is evaluated at the time of an act: an approval given during an absence stays a delegate's
approval after the absence ends, and one given before it does not become one.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Any

from django.db.models import F, QuerySet
from django.db.models.functions import Coalesce, Greatest

from catalog.models import Absence, Deputy
from catalog.models.absence import DELEGATION_DUE_AT
from common.db.compiled_query import compiled_query


@dataclass(frozen=True)
class Delegation:
    """One role of an absent person (the principal), delegated for a period.

    Attributes:
        source_membership: the principal's membership, or their team's.
        membership: the delegate's copy of it; None if the delegate already has the role.
        is_revoked: whether the delegate's membership was removed before it was due to end.
    """

    delegate: int
    principal: int
    source_membership: int
    membership: int | None
    starts_at: datetime
    ends_at: datetime
    is_revoked: bool


@dataclass(frozen=True)
class Delegations:
    """A set of delegations, past and future."""

    rows: Sequence[Delegation] = ()

    def held_by(self, delegate: int, at: datetime) -> list[Delegation]:
        """Return the person's delegations that were active at that time."""
        return [
            row
            for row in self.rows
            if row.delegate == delegate and row.starts_at <= at < row.ends_at
        ]

    def principals_of(self, delegate: int, at: datetime) -> set[int]:
        """Return everyone the person acted for at that time, directly or through another delegate."""
        reached, pending = {delegate}, [delegate]
        while pending:
            principals = {row.principal for row in self.held_by(pending.pop(), at)} - reached
            reached |= principals
            pending += principals
        return reached - {delegate}

    def find_origins(self, delegate: int, at: datetime) -> Iterator[Delegation]:
        """Yield the first delegation in each chain that gave the person a role at that time."""
        by_membership = {row.membership: row for row in self.rows}
        for delegation in self.held_by(delegate, at):
            link = delegation
            while not link.is_revoked and link.source_membership in by_membership:
                link = by_membership[link.source_membership]
            if not link.is_revoked:
                yield link


def _with_periods(delegates: QuerySet[Deputy]) -> QuerySet[Any]:
    # PostgreSQL's GREATEST ignores NULL.
    return delegates.annotate(
        principal=F("absence__person"),
        starts_at=Greatest("absence__starts_at", Coalesce("named_at", "membership__created_at")),
        due_at=DELEGATION_DUE_AT,
        removed_at=F("membership__ended_at"),
    )


def _load(rows: Iterable[Any]) -> list[Delegation]:
    return [
        Delegation(
            delegate=row.person_id,
            principal=row.principal,
            source_membership=row.stands_for_id,
            membership=row.membership_id,
            starts_at=row.starts_at,
            ends_at=min(row.due_at, row.removed_at or row.due_at),
            is_revoked=row.removed_at is not None and row.removed_at < row.due_at,
        )
        for row in rows
    ]


@compiled_query()
def _load_delegates(project_id: int) -> QuerySet[Any]:
    return _with_periods(Deputy.objects.filter(stands_for__project=project_id))


def load_delegations(project_id: int) -> Delegations:
    """Return all delegations of a project."""
    return Delegations(_load(_load_delegates(project_id)))


def load_delegations_by_project(project_ids: Collection[int]) -> dict[int, Delegations]:
    """Return all delegations of each project, in one query."""
    delegates = Deputy.objects.filter(stands_for__project__in=project_ids)
    rows: dict[int, list[Any]] = {pk: [] for pk in project_ids}
    for row in _with_periods(delegates).annotate(project_id=F("stands_for__project")):
        rows[row.project_id].append(row)
    return {pk: Delegations(_load(own)) for pk, own in rows.items()}


def load_open_delegations() -> Delegations:
    """Return the delegations of current and upcoming absences in all projects, as if all were active."""
    delegates = Deputy.objects.filter(absence__in=Absence.objects.current_or_upcoming())
    rows = _load(_with_periods(delegates))
    first, last = datetime.min.replace(tzinfo=UTC), datetime.max.replace(tzinfo=UTC)
    return Delegations([replace(row, starts_at=first, ends_at=last) for row in rows])
