"""Database fixtures that are created once and reused by many tests.

A fixture is created in a transaction that outlives the test. Each test runs in a savepoint that is
rolled back, as with Django's `setUpTestData`. The database sees a single transaction, just as if
the test had created the rows itself. A test that commits gets the same rows from a snapshot.
"""

import copy
import importlib
import time

from django.db import connections, transaction
from pytest_django.fixtures import validate_django_db

from tests.support import database

FACTORIES = {
    "kept_payments": "tests.factories:staffed_project",
    "kept_world": "tests.portal.pages.sample_project:World.make",
    "kept_ground": "tests.deployments.scenario:DeploymentScenario.make",
    "kept_scene": "tests.releases.scenario:make_scene",
    "kept_cards": "tests.releases.model_card_scenario:make_card_scene",
    "kept_fleet": "tests.deployments.trains.scenario:Fleet.make",
    "kept_site": "tests.catalog.protection.site:Site",
    "kept_credit": "tests.models_registry.scenario:RegistryScenario.make_project",
    "kept_company": "tests.portal.search.company:make_company",
}
"""The factory for each fixture name."""

MAX_AGE_SECONDS = 15
"""Fixtures are recreated after this time, because `now()` in SQL is the transaction's start."""

COMMITTING_FIXTURES = {"transactional_db", "live_server", "django_db_reset_sequences"}


class FixtureCache:
    """Caches at most one fixture at a time in this process."""

    def __init__(self) -> None:
        self.name, self.created_at = "", 0.0
        self.snapshots = {}
        """For tests that commit: when each snapshot was saved, and the factory's result."""
        self.restored = ""
        """The snapshot that the current test starts from."""
        self.sequences_advanced = False
        """Whether rolled-back tests may have advanced sequences, such as change request numbers."""

    def prepare(self, item) -> None:
        """Set up only the fixture that the test needs, before its transaction starts."""
        self.sequences_advanced = not commits(item)
        name = next(filter(FACTORIES.get, item.fixturenames), "")
        self.restored = ""
        if commits(item):
            self.discard()
            if name:
                self._restore(name)
        elif name != self.name or not self._is_valid():
            self.discard()
            if name:
                self._create(name)

    def _restore(self, name: str) -> None:
        """Commit a fixture's rows from its snapshot, or from its factory if the snapshot is stale."""
        if name in self.snapshots and time.monotonic() < self.snapshots[name][0] + MAX_AGE_SECONDS:
            database.restore(name)
        else:
            database.restore()
            result = run_factory(name)
            database.save(name)
            self.snapshots[name] = time.monotonic(), result
        self.restored = name

    def _is_valid(self) -> bool:
        return not self.name or (
            time.monotonic() < self.created_at + MAX_AGE_SECONDS
            and self.connection is connections["default"]
            and not self.connection.closed_in_transaction
        )

    def _create(self, name: str) -> None:
        self.atomic = transaction.atomic()
        self.atomic._from_testcase = True  # allows nested durable blocks
        self.atomic.__enter__()
        self.connection = connections["default"]
        self.name, self.created_at = name, time.monotonic()
        self.result = run_factory(name)
        self.connection.check_constraints()
        self.connection.run_on_commit.clear()

    def discard(self) -> None:
        if not self.name:
            return
        self.name = ""
        if self.connection is connections["default"]:
            transaction.set_rollback(True)
            self.atomic.__exit__(None, None, None)
        else:
            # Playwright started an event loop in this thread, so Django uses a new connection.
            self.connection.in_atomic_block = False
            self.connection.close()

    def reset_sequences(self) -> None:
        """Reset the sequences between files, so that results do not depend on file order."""
        if self.sequences_advanced:
            self.discard()
            database.restore()
            self.sequences_advanced = False

    def ensure(self, name: str):
        """Return a copy of the factory's result, running the factory if it is not cached."""
        if self.restored == name:
            return copy.deepcopy(self.snapshots[name][1])
        return copy.deepcopy(self.result) if self.name == name else run_factory(name)


def run_factory(name: str):
    module, _, path = FACTORIES[name].partition(":")
    factory = importlib.import_module(module)
    for part in path.split("."):
        factory = getattr(factory, part)
    return factory()


def commits(item) -> bool:
    """Return whether pytest-django flushes the database after the test instead of rolling back."""
    marker = item.get_closest_marker("django_db")
    transactional, reset_sequences, *_ = validate_django_db(marker) if marker else (False, False)
    return (
        transactional
        or reset_sequences
        or bool(COMMITTING_FIXTURES.intersection(item.fixturenames))
    )


fixture_cache = FixtureCache()
