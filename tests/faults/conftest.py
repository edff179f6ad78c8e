"""One full stack is shared by these tests, and is restored after each of them."""

import pytest

SERVICES = ("postgres", "valkey", "cluster", "web", "worker")
LOG_TAIL_LENGTH = 8_000
"""The number of characters from the end of each process's log that a failed test shows."""


@pytest.fixture(scope="session")
def _stack():
    from tests.support.full_stack import FullStack  # noqa: PLC0415 -- needs Django

    stack = FullStack.create()
    try:
        stack.set_up()
        stack.start(*SERVICES)
        yield stack
    finally:
        stack.close()


@pytest.fixture(scope="session")
def _company(_stack, django_db_blocker):
    from tests.faults.company_setup import FaultInjectingCompany  # noqa: PLC0415 -- needs Django

    company = FaultInjectingCompany(_stack.url, _stack.cluster)
    with django_db_blocker.unblock(), _stack.activated():
        company.set_up()
        company.sign_in("priya")
    company.release("0.1.0")
    company.bind()
    yield company
    company.close()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    """Attach each process's log to the report of a failed test."""
    report = yield
    stack = item.funcargs.get("stack")
    if report.failed and stack is not None:
        for name in stack.processes:
            report.sections.append((f"{name} log", stack.log(name)[-LOG_TAIL_LENGTH:]))
    return report


@pytest.fixture
def stack(_stack):
    """Gatehouse in separate processes, restored after each test. See `tests.support.full_stack`."""
    yield _stack
    for name in SERVICES:
        _stack.thaw(name)
    for name in ("beat", "another"):
        if _stack.alive(name):
            _stack.kill(name)
    _stack.start(*SERVICES)


@pytest.fixture
def company(_company, stack):
    """A company on that stack with both images bound. Cluster faults are cleared after each test."""
    yield _company
    stack.start("cluster")
    _company.resume_rollouts()
    _company.clear_faults()


@pytest.fixture
def make_pending_request(company, stack):
    """Return a function that creates a request that needs one more approval.

    The function returns the request's number and its statement digest.
    """

    def create(version, fault=""):
        number = company.submit(company.release(version, fault), "staging")["number"]
        stack.sweep()  # the web process enqueues nothing while it considers the broker unavailable
        company.wait_for_checks(number)
        request = company.ci.get(f"change-requests/{number}/")
        assert request["state"] == "awaiting_approval", (request["blocking"], request["gates"])
        company.approve(number, "tom")
        return number, company.sofia.get(f"change-requests/{number}/")["statement_digest"]

    return create
