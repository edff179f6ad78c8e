"""One full stack is shared by these tests, and is restored after each of them."""

import pytest

SERVICES = ("postgres", "valkey", "cluster", "web", "worker")
LOG_TAIL_LENGTH = 8_000
"""The number of characters from the end of each process's log that a failed test shows."""


@pytest.fixture(scope="session")
def _house():
    from tests.support.full_stack import FullStack  # noqa: PLC0415 -- needs Django

    house = FullStack.create()
    try:
        house.set_up()
        house.start(*SERVICES)
        yield house
    finally:
        house.close()


@pytest.fixture(scope="session")
def _firm(_house, django_db_blocker):
    from tests.faults.company_setup import FaultInjectingCompany  # noqa: PLC0415 -- needs Django

    firm = FaultInjectingCompany(_house.url, _house.cluster)
    with django_db_blocker.unblock(), _house.here():
        firm.found()
        firm.sign_in("priya")
    firm.release("0.1.0")
    firm.bind()
    yield firm
    firm.close()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    """Attach each process's log to the report of a failed test."""
    report = yield
    house = item.funcargs.get("house")
    if report.failed and house is not None:
        for name in house.processes:
            report.sections.append((f"{name} log", house.log(name)[-LOG_TAIL_LENGTH:]))
    return report


@pytest.fixture
def house(_house):
    """Gatehouse in separate processes, restored after each test. See `tests.support.full_stack`."""
    yield _house
    for name in SERVICES:
        _house.thaw(name)
    for name in ("beat", "another"):
        if _house.alive(name):
            _house.kill(name)
    _house.start(*SERVICES)


@pytest.fixture
def firm(_firm, house):
    """A company on that stack with both images bound. Cluster faults are cleared after each test."""
    yield _firm
    house.start("cluster")
    _firm.resume_rollouts()
    _firm.lift()


@pytest.fixture
def almost(firm, house):
    """Return a function that creates a request that needs one more approval.

    The function returns the request's number and its statement digest.
    """

    def create(version, fault=""):
        number = firm.ask(firm.release(version, fault), "staging")["number"]
        house.sweep()  # the web process enqueues nothing while it considers the broker unavailable
        firm.wait_for_checks(number)
        request = firm.ci.get(f"change-requests/{number}/")
        assert request["state"] == "awaiting_approval", (request["blocking"], request["gates"])
        firm.sign(number, "tom")
        return number, firm.sofia.get(f"change-requests/{number}/")["statement_digest"]

    return create
