"""Start PostgreSQL and Valkey for the test session, and define the shared fixtures.

`pytest_configure` runs before pytest-django loads Django, because the settings need the server
addresses. pytest-xdist workers share the session's servers, and each has its own database.
"""

import gc
import os
import sys
from pathlib import Path

import hypothesis
import pytest
from django.conf import settings
from hypothesis.internal.conjecture import providers
from pytest_django.plugin import blocking_manager_key

from tests.support import database, suites
from tests.support.cached_fixtures import fixture_cache
from tests.support.ordering import sort_tests
from tests.support.services import Services

_SERVICES = pytest.StashKey[Services]()
_FILE = pytest.StashKey[Path]()

# Deadlines and the `too_slow` check depend on machine load. Tests are limited by `timeout` instead.
hypothesis.settings.register_profile(
    "steady",
    deadline=None,
    derandomize=True,
    suppress_health_check=[hypothesis.HealthCheck.too_slow],
)
hypothesis.settings.load_profile("steady")
# Hypothesis parses every imported module for literals to draw, and filters them for each strategy. That
# is slow, and makes the examples depend on which tests ran before. Its own edge cases are still drawn.
providers._get_local_constants = providers.Constants


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config):
    if "PYTEST_XDIST_WORKER" not in os.environ:
        if "portal.settings.base" in sys.modules:
            raise pytest.UsageError(
                "Django settings were loaded before the test servers started. Unset "
                "DJANGO_SETTINGS_MODULE, and pass a directory to --cov (such as devkit/launcher)."
            )
        config.stash[_SERVICES] = services = Services.start()
        services.announce()
    os.environ["DJANGO_SETTINGS_MODULE"] = "portal.settings.test"
    # Playwright's synchronous API runs an event loop in the test's thread.
    os.environ["DJANGO_ALLOW_ASYNC_UNSAFE"] = "1"
    # pytest-django sets Django up after this hook, if its settings are loaded by then.
    _ = settings.DATABASES


def _plan_path() -> Path:
    return Path(os.environ["TEST_HOME"]) / "plan.json"


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Modules and collected tests live until the end, so the garbage collector can ignore them."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.collect()
        gc.freeze()
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(items):
    suites.mark_slow_tests(items)  # before `-m` selects
    yield
    sort_tests(items)
    if os.environ.get("PYTEST_XDIST_WORKER") == "gw0":
        from tests.support.xdist_scheduling import write_plan  # noqa: PLC0415 -- only with pytest-xdist

        write_plan(items, _plan_path())


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config, log):
    from tests.support.xdist_scheduling import ByGroup  # noqa: PLC0415 -- only with pytest-xdist

    return ByGroup(config, log, _plan_path())


@pytest.hookimpl(trylast=True)
def pytest_unconfigure(config):
    if services := config.stash.get(_SERVICES, None):
        services.stop()


@pytest.fixture(scope="session")
def django_db_setup(django_test_environment, django_db_blocker):
    """Create this process's database. It is removed with the session's server."""
    from tests.support import row_order  # noqa: PLC0415 -- needs Django

    with django_db_blocker.unblock():
        database.create()
    row_order.install()
    yield
    with django_db_blocker.unblock():
        fixture_cache.discard()
    database.disconnect()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    """Reset the database between test files, and check for required programs."""
    if item.path != item.config.stash.get(_FILE, item.path):
        with item.config.stash[blocking_manager_key].unblock():
            fixture_cache.start_file(item)
    item.config.stash[_FILE] = item.path
    for marker in item.iter_markers("requires"):
        suites.require(*marker.args, reason=marker.kwargs["reason"])


@pytest.hookimpl(tryfirst=True)
def pytest_fixture_setup(fixturedef, request):
    """Open the cached fixture's transaction before pytest-django opens the test's."""
    if fixturedef.argname == "_django_db_helper":
        with request.config.stash[blocking_manager_key].unblock():
            fixture_cache.prepare(request.node)


@pytest.fixture(autouse=True)
def _empty_cache():
    """Keep throttles, cached sessions and cached keys from leaking between tests."""
    from django.core.cache import cache  # noqa: PLC0415 -- needs Django

    from assurance.integrity import banner  # noqa: PLC0415 -- needs Django
    from audit.privacy import subject_keys  # noqa: PLC0415 -- needs Django
    from audit.reading import recent_reads  # noqa: PLC0415 -- needs Django
    from audit.status.restore_detection import check_not_restored  # noqa: PLC0415 -- needs Django

    cache.clear()
    banner.CACHE_SECONDS = 3600  # or its query is added to a page's count in slow tests
    check_not_restored.cached_until = float("inf")  # as between two checks
    subject_keys.evict_subject_keys()
    recent_reads.clear_local_reads()


@pytest.fixture(scope="module")
def _worker(tmp_path_factory):
    # Not session-scoped, because the worker would consume tasks queued by other modules.
    from tests.support.worker import Worker  # noqa: PLC0415 -- needs Django

    worker = Worker(tmp_path_factory.mktemp("worker") / "worker.log")
    yield worker
    worker.stop()


@pytest.fixture
def live_worker(_worker, transactional_db):
    """A real Celery worker on the test's database: `kill()`, `start()`, `wait_until_idle()`."""
    from tests.support.worker import empty_queues, get_timeouts  # noqa: PLC0415 -- needs Django

    if _worker.timeouts != get_timeouts():
        _worker.kill()
    empty_queues()
    if not _worker.alive:
        _worker.start()
    log_start = _worker.log.stat().st_size
    yield _worker
    # pytest shows this if the test has failed.
    sys.stderr.write(_worker.log.read_bytes()[log_start:].decode(errors="replace"))
    # A killed worker's message stays unacknowledged for too long to wait for it.
    if not _worker.wait_until_idle(seconds=5):
        _worker.kill()
        empty_queues()


@pytest.fixture
def sandbox_cluster(tmp_path):
    """A sandbox cluster for this test only: `url`, `port`, `kill()`."""
    from tests.support.cluster import ForkedSandbox  # noqa: PLC0415 -- rarely needed

    cluster = ForkedSandbox.start(tmp_path / "sandbox-cluster.log")
    yield cluster
    cluster.stop()


@pytest.fixture(scope="session")
def browser():
    """Headless Chromium, started once."""
    from playwright.sync_api import sync_playwright  # noqa: PLC0415 -- slow to import

    from tests.support.browser import FLAGS, executable  # noqa: PLC0415 -- needs Playwright

    path = executable()
    with sync_playwright() as playwright:
        chromium = playwright.chromium.launch(executable_path=path, args=FLAGS)
        yield chromium
        chromium.close()


@pytest.fixture
def page(browser, live_server):
    """A page in a new browser profile. Relative URLs resolve against the live server.

    A script error or a Content Security Policy violation fails the test.
    """
    context = browser.new_context(base_url=live_server.url, reduced_motion="reduce")
    context.set_default_timeout(30_000)
    page = context.new_page()
    errors = []
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.on(
        "console",
        lambda message: (
            errors.append(message.text) if "Content Security Policy" in message.text else None
        ),
    )
    yield page
    context.close()
    assert errors == []


@pytest.fixture
def mirror():
    """A mirror of the advisory feeds: `publish()`, `set_exploited()`, `sync()`."""
    from tests.deployments.advisories.mirror import Mirror  # noqa: PLC0415 -- needs Django

    with Mirror() as server:
        yield server
