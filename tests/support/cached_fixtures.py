"""Database fixtures that are created once and reused by many tests.

A cached fixture is created in a transaction that outlives the test, and one that builds on it in a
savepoint. Each test runs in a further savepoint that is rolled back, as with Django's
`setUpTestData`. The database sees a single transaction, just as if the test had created the rows
itself. A test that commits gets the same rows from a snapshot.
"""

import copy
import inspect
import time
from collections.abc import Callable
from dataclasses import dataclass

import pytest
from django.db import connections, transaction
from pytest_django.fixtures import validate_django_db

from tests.support import database

MAX_AGE_SECONDS = 60
"""Older fixtures are created again for the next file, so that their timestamps stay recent."""

COMMITTING_FIXTURES = {"transactional_db", "live_server", "django_db_reset_sequences"}

Chain = tuple[Callable, ...]
"""The factories of a test's cached fixtures, each after those that it builds on."""


def cached_fixture(factory: Callable):
    """Like `pytest.fixture`, for a function that only creates rows and evidence files.

    Its arguments must be cached fixtures too, or `transactional_db`. It runs before the test's other
    fixtures, and each test gets a deep copy of its result.
    """
    name = factory.__name__

    def fixture(db, **arguments):
        results = fixture_cache.results
        return results[name] if name in results else factory(**arguments)

    names = ["db", *inspect.signature(factory).parameters]
    fixture.__signature__ = inspect.Signature(
        [inspect.Parameter(key, inspect.Parameter.KEYWORD_ONLY) for key in names]
    )
    fixture.__doc__, fixture.factory = factory.__doc__, factory
    return pytest.fixture(fixture, name=name)


def get_chain(item) -> Chain:
    definitions = item._fixtureinfo.name2fixturedefs
    chain = {}

    def add(name: str) -> bool:
        factory = name in definitions and getattr(definitions[name][-1].func, "factory", None)
        if factory and name not in chain:
            for argument in inspect.signature(factory).parameters:
                if argument != "transactional_db" and (argument == name or not add(argument)):
                    raise pytest.UsageError(f"{name} is cached, so {argument} must be cached too.")
            chain[name] = factory
        return bool(factory)

    for name in item.fixturenames:
        add(name)
    return tuple(chain.values())


def commits(item) -> bool:
    """Return whether pytest-django flushes the database after the test instead of rolling back."""
    marker = item.get_closest_marker("django_db")
    transactional, reset_sequences, *_ = validate_django_db(marker) if marker else (False, False)
    return (
        transactional
        or reset_sequences
        or bool(COMMITTING_FIXTURES.intersection(item.fixturenames))
    )


@dataclass
class Saved:
    """The state after the last factory of a chain has run."""

    chain: Chain
    results: dict
    created_at: float = float("-inf")
    """When the first factory of the chain ran."""
    atomic: transaction.Atomic | None = None

    @property
    def is_recent(self) -> bool:
        return time.monotonic() < self.created_at + MAX_AGE_SECONDS

    @property
    def snapshot(self) -> str:
        return " ".join(f"{factory.__module__}.{factory.__qualname__}" for factory in self.chain)

    def extend(self, factory: Callable) -> Saved:
        results = copy.deepcopy(self.results)
        arguments = {name: results.get(name) for name in inspect.signature(factory).parameters}
        created_at = self.created_at if self.chain else time.monotonic()
        results[factory.__name__] = factory(**arguments)
        return Saved((*self.chain, factory), results, created_at)


_EMPTY = Saved((), {})


class FixtureCache:
    """The cached fixtures of this process."""

    def __init__(self) -> None:
        self.layers: list[Saved] = []
        """The open transaction and its savepoints."""
        self.sequences = []
        """The state of the sequences after the first layer was created."""
        self.snapshots: dict[Chain, Saved] = {}
        self.results = {}
        """The current test's copy of the factories' results."""
        self.has_rolled_back = False
        """Whether rolled-back tests may have advanced sequences, such as change request numbers."""

    def prepare(self, item) -> None:
        """Set up only the fixtures that the test needs, before its transaction starts."""
        chain = get_chain(item)
        if commits(item):
            self.discard()
            self.has_rolled_back = False
            saved = self._commit(chain) if chain else _EMPTY
        else:
            saved = self._open(chain)
            self.has_rolled_back = True
        self.results = copy.deepcopy(saved.results)

    def _commit(self, chain: Chain) -> Saved:
        """Commit the chain's rows from its snapshot, or run the factories that have none."""
        saved = self.snapshots.get(chain, _EMPTY)
        if saved.chain == chain:
            database.restore(saved.snapshot or "migrated")
            return saved
        self.snapshots[chain] = saved = self._commit(chain[:-1]).extend(chain[-1])
        database.save(saved.snapshot)
        return saved

    def _open(self, chain: Chain) -> Saved:
        if not self._is_usable():
            self.discard()
        while self.layers and self.layers[-1].chain != chain[: len(self.layers)]:
            self._roll_back()
        saved = self.layers[-1] if self.layers else _EMPTY
        for factory in chain[len(self.layers) :]:
            self.connection = connections["default"]
            atomic = transaction.atomic()
            atomic._from_testcase = True  # allows nested durable blocks
            atomic.__enter__()
            self.layers.append(Saved((None,), {}, atomic=atomic))  # stays if the factory fails
            saved = saved.extend(factory)
            self.connection.check_constraints()
            self.connection.run_on_commit.clear()
            saved.atomic = atomic
            if len(saved.chain) == 1:
                self.sequences = database.get_sequences()
            self.layers[-1] = saved
        return saved

    def _is_usable(self) -> bool:
        return not self.layers or (
            self.connection is connections["default"] and not self.connection.closed_in_transaction
        )

    def _roll_back(self) -> None:
        transaction.set_rollback(True)
        self.layers.pop().atomic.__exit__(None, None, None)

    def discard(self) -> None:
        if self.layers and self.connection is not connections["default"]:
            # Playwright started an event loop in this thread, so Django uses a new connection.
            self.connection.in_atomic_block = False
            self.connection.close()
            self.layers.clear()
        while self.layers:
            self._roll_back()

    def start_file(self, item) -> None:
        """Expire old fixtures, and reset the sequences so that results do not depend on file order."""
        self.snapshots = {key: saved for key, saved in self.snapshots.items() if saved.is_recent}
        if not self.has_rolled_back:
            return
        chain = () if commits(item) or has_shared_fixtures(item) else get_chain(item)
        first = self.layers[0] if self.layers else _EMPTY
        if first.is_recent and first.chain == chain[:1] and self._is_usable():
            while len(self.layers) > 1:
                self._roll_back()
            database.set_sequences(self.sequences)
        else:
            self.discard()
            database.restore()
            self.has_rolled_back = False


def has_shared_fixtures(item) -> bool:
    """Return whether a fixture of the file or class may use the database before `prepare` runs."""
    return any(
        stack[-1].scope not in {"function", "session"}
        # pytest-django gives every test a class fixture, which only serves unittest classes.
        and not stack[-1].func.__module__.startswith("pytest_django")
        for stack in item._fixtureinfo.name2fixturedefs.values()
    )


fixture_cache = FixtureCache()
