"""Gate calls match exactly one change request, and an approval serves only one run."""

import pytest

from catalog.errors import NotPermitted
from integrations.ci_gates.actions.check_gate import check_gate
from integrations.ci_gates.models import GateRequest
from tests import factories

COMMIT = "9f31" * 10


@pytest.fixture
def ci(world):
    return factories.service_account(world.project).user


def create_release(world, artifact="payments-api", commit=COMMIT):
    return world.release(world.version(artifact, commit=commit))


def call_gate(world, ci, run="1", **fields):
    return check_gate(world.staging, run=run, by=ci, **{"commit": COMMIT, **fields})


def test_run_waits_for_request_that_contains_its_commit(world, ci):
    request = world.request(create_release(world))
    first = call_gate(world, ci)
    assert (first.decision, first.change_request) == ("pending", request.number)
    assert "Awaiting approval from Engineering and Security" in first.summary
    world.approve(request)
    assert call_gate(world, ci).decision == "approved"


def test_run_stays_pending_when_several_requests_match(world, ci):
    one = world.request(create_release(world))
    two = world.request(create_release(world, "payments-worker"))
    for request in (one, two):
        world.approve(request)
    result = call_gate(world, ci)
    assert result.decision == "pending"
    assert one.label in result.summary and two.label in result.summary
    explicit = call_gate(world, ci, run="2", change_request=one.label)
    assert (explicit.decision, explicit.change_request) == ("approved", one.number)


def test_run_without_matching_request_gets_instructions(world, ci):
    result = call_gate(world, ci)
    assert (
        result.decision == "pending"
        and "create a release and submit a change request" in result.summary
    )


def test_request_for_another_environment_does_not_match(world, ci):
    request = world.request(create_release(world), world.production)
    world.approve(request)
    assert call_gate(world, ci).decision == "pending"
    assert call_gate(world, ci, run="2", change_request=request.label).decision == "pending"


def test_approval_serves_only_one_run(world, ci):
    request = world.approve(world.request(create_release(world)))
    assert call_gate(world, ci, job="api").decision == "approved"
    assert call_gate(world, ci, job="worker").decision == "approved"  # of the same run
    again = call_gate(world, ci, run="2")
    assert again.decision == "rejected" and request.label in again.summary


def test_run_is_rejected_when_request_is_rejected(world, ci):
    request = world.request(create_release(world))
    call_gate(world, ci, change_request=request.label)
    world.reject(request)
    assert call_gate(world, ci, change_request=request.label).decision == "rejected"


def test_run_stays_approved_until_another_release_is_deployed(world, ci):
    request = world.request(create_release(world))
    world.approve(request)
    assert call_gate(world, ci).decision == "approved"
    finish_deployment(world, request)
    assert call_gate(world, ci).decision == "approved"
    world.deployed()
    assert call_gate(world, ci).decision == "rejected"


def finish_deployment(world, request):
    from deployments.actions.submit_manual_result import submit_manual_result  # noqa: PLC0415 -- needs Django
    from deployments.runner.deploy import run_deployment  # noqa: PLC0415 -- needs Django

    run_deployment(request.number, worker="celery@one")
    submit_manual_result(
        request.deployments.get().pk,
        result="succeeded",
        comment="as the runbook says",
        by=world.omar,
    )


def test_gate_call_requires_permission_to_request_changes(world):
    with pytest.raises(NotPermitted):
        call_gate(world, world.vera)
    assert not GateRequest.objects.exists()
