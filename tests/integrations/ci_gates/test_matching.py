"""To which change request a question belongs is never guessed, and one approval serves one run."""

import pytest

from catalog.errors import NotPermitted
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.models import GateRequest
from tests import factories

COMMIT = "9f31" * 10


@pytest.fixture
def ci(world):
    return factories.service_account(world.project).user


def released(world, artifact="payments-api", commit=COMMIT):
    return world.release(world.version(artifact, commit=commit))


def asked(world, ci, run="1", **more):
    return check_gate(world.staging, run=run, by=ci, **{"commit": COMMIT, **more})


def test_a_run_waits_for_the_request_that_brings_its_commit(world, ci):
    request = world.request(released(world))
    first = asked(world, ci)
    assert (first.decision, first.change_request) == ("pending", request.number)
    assert "Waits for Engineering and Security" in first.summary
    world.signed(request)
    assert asked(world, ci).decision == "approved"


def test_two_that_fit_are_none(world, ci):
    one = world.request(released(world))
    two = world.request(released(world, "payments-worker"))
    for request in (one, two):
        world.signed(request)
    answer = asked(world, ci)
    assert answer.decision == "pending"
    assert one.label in answer.summary and two.label in answer.summary
    named = asked(world, ci, run="2", change_request=one.label)
    assert (named.decision, named.change_request) == ("approved", one.number)


def test_nothing_that_fits_says_what_to_do(world, ci):
    answer = asked(world, ci)
    assert answer.decision == "pending" and "seal a release" in answer.summary


def test_a_request_to_another_environment_does_not_fit(world, ci):
    request = world.request(released(world), world.production)
    world.signed(request)
    assert asked(world, ci).decision == "pending"
    assert asked(world, ci, run="2", change_request=request.label).decision == "pending"


def test_an_approval_is_used_by_one_run(world, ci):
    request = world.signed(world.request(released(world)))
    assert asked(world, ci, job="api").decision == "approved"
    assert asked(world, ci, job="worker").decision == "approved"  # of the same run
    again = asked(world, ci, run="2")
    assert again.decision == "rejected" and request.label in again.summary


def test_what_was_rejected_is_answered_so(world, ci):
    request = world.request(released(world))
    asked(world, ci, change_request=request.label)
    world.rejected(request)
    assert asked(world, ci, change_request=request.label).decision == "rejected"


def test_a_yes_holds_until_something_else_took_its_place(world, ci):
    request = world.request(released(world))
    world.signed(request)
    assert asked(world, ci).decision == "approved"
    finished(world, request)
    assert asked(world, ci).decision == "approved"
    world.deployed()
    assert asked(world, ci).decision == "rejected"


def finished(world, request):
    from deployments.actions.submit_manual_result import submit_manual_result  # noqa: PLC0415 -- needs Django
    from deployments.runner.deploy import run_deployment  # noqa: PLC0415 -- needs Django

    run_deployment(request.number, worker="celery@one")
    submit_manual_result(
        request.deployments.get().pk,
        result="succeeded",
        comment="as the runbook says",
        by=world.omar,
    )


def test_who_may_not_ask_for_changes_may_not_ask_here(world):
    with pytest.raises(NotPermitted):
        asked(world, world.vera)
    assert not GateRequest.objects.exists()
