"""Leases on database rows: one worker at a time owns a row, and a crashed worker's lease expires.

Every write through a :class:`Lease` compares a fencing token, so a worker whose lease was taken over cannot
renew, release or overwrite its successor's. The token is the holder column. In a table without one, it is
the expiry timestamp, which differs for every acquisition.
"""

import secrets
from datetime import datetime, timedelta
from typing import Any

from django.db.models import Model, Q, QuerySet
from django.utils import timezone


class LeaseLost(Exception):
    """The worker no longer holds the lease: another worker took over, or the work has ended."""


def generate_holder_name(worker: str) -> str:
    """Return a holder name, ``<worker>#<random>``, that differs even between two runs of one worker."""
    return f"{worker[:100]}#{secrets.token_hex(6)}"


def build_unleased_filter(now: datetime, expiry_field: str = "lease_until") -> Q:
    """Return a filter for rows whose lease was released or has expired."""
    return Q(**{expiry_field: None}) | Q(**{f"{expiry_field}__lte": now})


class Lease[RowT: Model]:
    """The lease on one row. The fencing token is read from ``row``, and writes are copied to ``row``.

    Args:
        row: the model instance.
        duration: how long the lease lasts after it is acquired or renewed.
        expiry_field: the column that stores when the lease expires.
        holder_field: the column that stores the holder, or None if the table has none.
    """

    def __init__(
        self,
        row: RowT,
        duration: timedelta,
        *,
        expiry_field: str = "lease_until",
        holder_field: str | None = "lease_holder",
    ) -> None:
        self.row = row
        self._duration = duration
        self._expiry_field = expiry_field
        self._holder_field = holder_field
        self._token_field = holder_field or expiry_field

    @property
    def is_free(self) -> bool:
        """Whether the lease was released or has expired, according to the loaded row."""
        expiry: datetime | None = getattr(self.row, self._expiry_field)
        return expiry is None or expiry <= timezone.now()

    def acquire(self, holder: str = "", **changes: Any) -> None:
        """Take the lease and save ``changes``. The caller has locked the row and found it available."""
        self.update(**self._columns(holder, timezone.now() + self._duration), **changes)

    def renew(self, **changes: Any) -> None:
        """Extend the lease and save ``changes``, or raise :class:`LeaseLost`."""
        self.update(**{self._expiry_field: timezone.now() + self._duration}, **changes)

    def update(self, **changes: Any) -> None:
        """Save ``changes``, or raise :class:`LeaseLost`."""
        if not self._save(changes):
            raise self._lost()

    def release(self, available_at: datetime | None = None, **changes: Any) -> bool:
        """Release the lease and save ``changes``. If the lease was lost, do nothing and return False.

        Args:
            available_at: the new expiry, for columns that are not nullable or also schedule the next attempt.
        """
        return self._save(self._columns("", available_at) | changes)

    def lock(self) -> RowT:
        """Return the current row, locked until the transaction ends, or raise :class:`LeaseLost`."""
        current = self.held().select_for_update(of=("self",), no_key=True).first()
        if current is None:
            raise self._lost()
        return current

    def held(self) -> QuerySet[RowT]:
        """Return a queryset that matches the row only while this lease is held."""
        token = {self._token_field: getattr(self.row, self._token_field)}
        return QuerySet(type(self.row)).filter(pk=self.row.pk, **token)

    def _columns(self, holder: str, expiry: datetime | None) -> dict[str, Any]:
        holder_column = {self._holder_field: holder} if self._holder_field else {}
        return {self._expiry_field: expiry, **holder_column}

    def _save(self, changes: dict[str, Any]) -> bool:
        if not self.held().update(**changes):
            return False
        for name, value in changes.items():
            setattr(self.row, name, value)
        return True

    def _lost(self) -> LeaseLost:
        return LeaseLost(f"The lease on {type(self.row).__name__} {self.row.pk} was lost.")
