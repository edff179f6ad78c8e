"""What many tests begin with, made once and there for each of them as if it were new.

It is made in a transaction that outlives the test; each test runs in a savepoint of it and is undone, as
is `setUpTestData` of Django's own classes. It is all one transaction to the database, as it is when a test
makes everything itself. A test that commits gets the same rows from a snapshot instead.
"""

import copy
import importlib
import time

from django.db import connections, transaction
from pytest_django.fixtures import validate_django_db

from tests.support import database

MAKERS = {
    "kept_payments": "tests.factories:staffed_project",
    "kept_world": "tests.portal.pages.sample_project:World.make",
    "kept_ground": "tests.deployments.scenario:Ground.make",
    "kept_scene": "tests.releases.scenario:make_scene",
    "kept_cards": "tests.releases.model_card_scenario:make_card_scene",
    "kept_site": "tests.catalog.protection.site:Site",
    "kept_credit": "tests.models_registry.scenario:Lab.make_project",
}
"""What makes it, by the fixture that gives it."""

SECONDS = 15
"""After so long it is made anew: `now()` in the database is when the transaction began."""

COMMITS = {"transactional_db", "live_server", "django_db_reset_sequences"}


class Kept:
    """At most one thing is kept at a time, for this process."""

    def __init__(self) -> None:
        self.name, self.since = "", 0.0
        self.snapshots = {}
        """For tests that commit: when each snapshot was saved, and the maker's result."""
        self.restored = ""
        """The snapshot that the current test starts from."""
        self.has_counted = False
        """Whether tests were undone whose numbers no undoing takes back, such as that of CR-1."""

    def prepare(self, item) -> None:
        """Before the test's own transaction begins: have what it wants, and nothing else."""
        self.has_counted = not commits(item)
        wanted = next(filter(MAKERS.get, item.fixturenames), "")
        self.restored = ""
        if commits(item):
            self.give_up()
            if wanted:
                self._restore(wanted)
        elif wanted != self.name or not self._is_sound():
            self.give_up()
            if wanted:
                self._make(wanted)

    def _restore(self, name: str) -> None:
        """Commit the rows of ``name``: from its snapshot, or by running its maker if that is too old."""
        if name in self.snapshots and time.monotonic() < self.snapshots[name][0] + SECONDS:
            database.restore(name)
        else:
            database.restore()
            made = make(name)
            database.save(name)
            self.snapshots[name] = time.monotonic(), made
        self.restored = name

    def _is_sound(self) -> bool:
        return not self.name or (
            time.monotonic() < self.since + SECONDS
            and self.connection is connections["default"]
            and not self.connection.closed_in_transaction
        )

    def _make(self, name: str) -> None:
        self.atomic = transaction.atomic()
        self.atomic._from_testcase = True  # durable blocks may be inside it
        self.atomic.__enter__()
        self.connection = connections["default"]
        self.name, self.since = name, time.monotonic()
        self.made = make(name)
        self.connection.check_constraints()
        self.connection.run_on_commit.clear()

    def give_up(self) -> None:
        if not self.name:
            return
        self.name = ""
        if self.connection is connections["default"]:
            transaction.set_rollback(True)
            self.atomic.__exit__(None, None, None)
        else:
            # Since a browser was started this thread runs an event loop, and Django gives it another.
            self.connection.in_atomic_block = False
            self.connection.close()

    def count_from_one(self) -> None:
        """Between two files: what one of them finds does not depend on those that this process ran before."""
        if self.has_counted:
            self.give_up()
            database.restore()
            self.has_counted = False

    def ensure(self, name: str):
        """Return the test's own copy of the maker's result; run the maker now if it is not kept."""
        if self.restored == name:
            return copy.deepcopy(self.snapshots[name][1])
        return copy.deepcopy(self.made) if self.name == name else make(name)


def make(name: str):
    module, _, path = MAKERS[name].partition(":")
    maker = importlib.import_module(module)
    for part in path.split("."):
        maker = getattr(maker, part)
    return maker()


def commits(item) -> bool:
    """Whether pytest-django empties the database after the test instead of undoing it."""
    marker = item.get_closest_marker("django_db")
    transactional, reset_sequences, *_ = validate_django_db(marker) if marker else (False, False)
    return transactional or reset_sequences or bool(COMMITS.intersection(item.fixturenames))


kept = Kept()
