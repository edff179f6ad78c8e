"""The base class of derived tables."""

from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import ClassVar

from django.db import connection, transaction
from django.db.models import QuerySet

from catalog.models import StaleMark
from common.db.snapshot import read_snapshot


class DerivedTable[Answer](ABC):
    """Stored answers, one for each key, such as the ID of a project.

    An answer may be read only if its key has no ``StaleMark`` and is not outdated.
    """

    name: ClassVar[str]
    """Identifies the table in marks, and in the output of ``rebuild_derived_tables``."""
    title: ClassVar[str]
    """Its name in System status."""
    batch_size: ClassVar[int] = 200
    """The number of keys that one transaction handles."""

    @abstractmethod
    def get_keys(self) -> Iterable[int]:
        """Return every key that has, or should have, a stored answer."""

    @abstractmethod
    def get_outdated_keys(self) -> Iterable[int]:
        """Return the keys whose answer is missing, has expired or has an older format."""

    @abstractmethod
    def derive(self, keys: Collection[int]) -> Mapping[int, Answer]:
        """Return the answers from their inputs. Omit the keys that should have none."""

    @abstractmethod
    def load(self, keys: Collection[int]) -> Mapping[int, Answer]:
        """Return the stored answers, in a form that equals that of ``derive``."""

    @abstractmethod
    def save(self, keys: Collection[int], answers: Mapping[int, Answer]) -> None:
        """Replace what is stored for the keys."""

    @property
    def marks(self) -> QuerySet[StaleMark]:
        return StaleMark.objects.filter(table_name=self.name)

    def spread_marks(self) -> None:  # noqa: B027 -- only for shared inputs
        """Replace the marks of inputs that many keys share with marks of those keys.

        Until then, ``get_outdated_keys`` must return the keys.
        """

    def prepare(self, keys: Collection[int]) -> None:  # noqa: B027 -- an optional hook
        """Write any missing inputs of the keys, before they are refreshed."""

    def get_stale_keys(self) -> set[int]:
        """Return the keys whose answer must not be read."""
        return {*self.marks.values_list("key", flat=True).distinct(), *self.get_outdated_keys()}

    def refresh(self, keys: Iterable[int]) -> None:
        """Derive and store the answers of the keys."""
        for batch in self.split(keys):
            marked = set(self.marks.filter(key__in=batch).values_list("key", flat=True).distinct())
            StaleMark.objects.bulk_create(
                StaleMark(table_name=self.name, key=key) for key in batch if key not in marked
            )
            self._refresh_marked(batch)

    @transaction.atomic
    def _refresh_marked(self, keys: Collection[int]) -> None:
        """Locking the marks makes refreshes of a key take turns.

        The derivation starts after the marks were read, so it sees the changes behind them. A change
        that commits later leaves a mark that is not deleted here.
        """
        with connection.cursor() as cursor:
            # A suspended process must not keep pages waiting for its locks.
            cursor.execute("SET LOCAL idle_in_transaction_session_timeout = '60s'")
        locked = self.marks.filter(key__in=keys).order_by("pk").select_for_update()
        if marks := dict(locked.values_list("pk", "key")):
            stale = set(marks.values())
            self.prepare(stale)
            self.save(stale, self.derive(stale))
            StaleMark.objects.filter(pk__in=marks).delete()

    def find_differences(self) -> list[int]:
        """Return the keys whose answer counts as current, but differs from a fresh derivation."""
        return [key for batch in self.split(self.get_keys()) for key in self._compare(batch)]

    @read_snapshot()
    def _compare(self, keys: Collection[int]) -> set[int]:
        stored, fresh = self.load(keys), self.derive(keys)
        different = {key for key in keys if stored.get(key) != fresh.get(key)}
        return different and different - self.get_stale_keys()

    def split(self, keys: Iterable[int]) -> Iterator[list[int]]:
        """Yield the keys in batches."""
        ordered = sorted(set(keys))
        for start in range(0, len(ordered), self.batch_size):
            yield ordered[start : start + self.batch_size]
