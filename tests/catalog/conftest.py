"""Fixtures for the catalog tests. Django is not loaded yet when pytest imports this file."""

import pytest

from tests.support.cached_fixtures import cached_fixture


@pytest.fixture
def make(db):
    from tests import factories  # noqa: PLC0415 -- needs Django

    return factories


@cached_fixture
def admin():
    from tests import factories  # noqa: PLC0415 -- needs Django

    return factories.admin()


@cached_fixture
def project(admin):
    """The payments project, with staging and production and no members except its administrators."""
    from tests import factories  # noqa: PLC0415 -- needs Django

    return factories.project()


@cached_fixture
def oskar(project):
    """The project's administrator."""
    from tests import factories  # noqa: PLC0415 -- needs Django

    return factories.member("oskar", project)


@pytest.fixture
def events(db):
    """Return a function that lists the descriptions of audit events recorded after fixture setup."""
    from audit.models import Event  # noqa: PLC0415 -- needs Django
    from audit.reading.descriptions import attach_descriptions  # noqa: PLC0415 -- needs Django
    from tests.support.audit_log import LOG_ORDER  # noqa: PLC0415 -- needs Django

    newest = Event.objects.order_by("-pk").values_list("pk", flat=True).first() or 0
    return lambda: [
        e.sentence
        for e in attach_descriptions(Event.objects.filter(pk__gt=newest).order_by(*LOG_ORDER))
    ]


@pytest.fixture
def role(db):
    from catalog.models import Role  # noqa: PLC0415 -- needs Django

    return lambda slug: Role.objects.get(slug=slug)


@pytest.fixture
def at_once():
    """Call functions concurrently, one thread each, and return their results or exceptions."""
    import threading  # noqa: PLC0415 -- only here
    from concurrent.futures import ThreadPoolExecutor  # noqa: PLC0415 -- only here

    def run(*functions):
        from django.db import connection  # noqa: PLC0415 -- needs Django

        barrier = threading.Barrier(len(functions))

        def call(function):
            try:
                barrier.wait(timeout=10)
                return function()
            except Exception as error:  # noqa: BLE001 -- returned for the test to check
                return error
            finally:
                connection.close()

        with ThreadPoolExecutor(len(functions)) as pool:
            return list(pool.map(call, functions))

    return run
