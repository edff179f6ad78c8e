"""Pausing, rescheduling, canceling, retrying and rolling back a train."""

from datetime import timedelta

import pytest
from django.utils import timezone

from audit.reading.descriptions import ERASED_PLACEHOLDER
from catalog.errors import InvalidInput, InvalidState
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.rollback import get_active_pin, roll_back
from deployments.trains.actions.control import (
    cancel_train,
    pause_train,
    reschedule_train,
    resume_train,
    roll_back_train,
)
from deployments.trains.actions.members import retry_member, skip_member
from deployments.trains.erasure import erase
from deployments.trains.tasks import sweep
from releases.actions.withdraw import withdraw
from releases.models import ChangeRequest
from tests.deployments.trains.scenario import (
    blockers_of,
    deploy,
    deploy_and_sweep,
    state_of,
    try_to_start,
)
from tests.support.api_clients import create_api_client


def open_rollbacks():
    return list(ChangeRequest.objects.open().filter(kind="rollback"))


def test_a_paused_train_starts_nothing_until_it_is_resumed(fleet):
    first, train = fleet.requests[0], fleet.create()
    pause_train(train, by=fleet.omar)
    assert not try_to_start(first)
    assert "is paused" in blockers_of(first)
    with pytest.raises(InvalidState, match="its state is paused"):
        pause_train(train, by=fleet.omar)
    resume_train(train, by=fleet.omar)
    assert try_to_start(first)


def test_rescheduling_holds_the_members_and_keeps_their_approvals(fleet):
    first, tomorrow = fleet.requests[0], timezone.now() + timedelta(days=1)
    train = fleet.create(starts_at=tomorrow)
    assert (try_to_start(first), state_of(first), first.held_until) == (
        False,
        "scheduled",
        tomorrow,
    )
    for days, message in [(-2, "in the future"), (30, f"{first.label} expires on")]:
        with pytest.raises(InvalidInput, match=message):
            reschedule_train(train, starts_at=tomorrow + timedelta(days=days), by=fleet.priya)
    reschedule_train(train, starts_at=None, by=fleet.priya)
    assert try_to_start(first)


def test_canceling_withdraws_the_waiting_members_and_lets_a_started_one_finish(fleet):
    train = fleet.create()
    assert try_to_start(fleet.requests[0])
    cancel_train(train, reason="Postponed.", by=fleet.priya)
    assert [state_of(row) for row in fleet.requests] == ["deploying", "withdrawn", "withdrawn"]
    assert blockers_of(fleet.requests[0]) == ""


def test_a_stopped_train_resumes_only_after_the_member_is_retried_or_skipped(fleet):
    first, second, third = fleet.requests
    train = fleet.create()
    deploy(first, "failed")
    withdraw(second.pk, by=fleet.priya)
    sweep()
    retry_member(train, change_request=first.pk, by=fleet.priya)
    with pytest.raises(InvalidState, match="only once"):
        retry_member(train, change_request=first.pk, by=fleet.priya)
    with pytest.raises(
        InvalidState, match=f"{second.label}: The change request ended as withdrawn"
    ):
        resume_train(train, by=fleet.priya)
    skip_member(train, change_request=second.pk, by=fleet.priya)
    resume_train(train, by=fleet.priya)
    sweep()
    retried = train.members.last().change_request
    assert (retried.state, try_to_start(third)) == ("awaiting_approval", False)
    deploy_and_sweep(fleet.payments.approve(retried, "sofia"))
    sweep()
    assert try_to_start(third)


def test_skipping_withdraws_a_waiting_member_and_cannot_shorten_a_bake(fleet):
    first, second, _ = fleet.requests
    train = fleet.create(bake_seconds=3600)
    deploy_and_sweep(first)
    with pytest.raises(InvalidState, match="Cannot skip"):
        skip_member(train, change_request=first.pk, by=fleet.priya)
    skip_member(train, change_request=second.pk, by=fleet.priya)
    sweep()
    assert (state_of(second), state_of(train)) == ("withdrawn", "running")


def test_rollback_goes_through_the_stages_in_reverse_and_each_needs_approval(fleet):
    first, second, third = fleet.requests
    before = [get_deployed_state(request.environment_id).release for request in fleet.requests]
    train = fleet.create()
    with pytest.raises(InvalidState, match="nothing has been deployed"):
        roll_back_train(train, reason="Errors.", by=fleet.omar)
    deploy_and_sweep(first, second)
    deploy(third, "failed")
    sweep()
    roll_back_train(train, reason="Errors.", by=fleet.omar)
    for member in (third, second, first):  # the failed one may have been partly deployed
        sweep()
        [rollback] = open_rollbacks()
        assert (rollback.environment, rollback.requested_by) == (member.environment, fleet.omar)
        assert not try_to_start(rollback)
        deploy_and_sweep(fleet.payments.approve(rollback, "sofia"))
        assert state_of(member) == ("failed" if member is third else "rolled_back")
        assert get_active_pin(member.environment).change_request == rollback
    assert state_of(train) == "rolled_back"
    assert [get_deployed_state(row.environment_id).release for row in fleet.requests] == before
    erase(fleet.omar)
    train.refresh_from_db()
    assert train.rollback_reason == ERASED_PLACEHOLDER


def test_rollback_adopts_an_open_rollback_and_stops_if_it_is_rejected(fleet):
    first, second, third = fleet.requests
    train = fleet.create()
    deploy_and_sweep(first, second)
    own = roll_back(second.environment, reason="On call.", by=fleet.omar)
    roll_back_train(train, reason="Errors.", by=fleet.omar)
    assert (open_rollbacks(), state_of(third)) == ([own], "withdrawn")
    fleet.payments.reject(own)
    sweep()
    assert (state_of(train), open_rollbacks()) == ("rollback_stopped", [])
    roll_back_train(train, reason="Try again.", by=fleet.omar)
    assert [row.environment for row in open_rollbacks()] == [second.environment]


def test_rollback_does_not_undo_a_later_deployment(fleet):
    (first, second, _), world = fleet.requests, fleet.payments
    train = fleet.create([first], [second])
    deploy_and_sweep(first, second)
    deploy(world.approve(world.request(environment=world.production), "sofia"))
    roll_back_train(train, reason="Errors.", by=fleet.omar)
    assert (state_of(train), open_rollbacks()) == ("rollback_stopped", [])
    assert "A later deployment" in train.members.get(change_request=second).problem
    skip_member(train, change_request=second.pk, by=fleet.omar)
    roll_back_train(train, reason="Errors.", by=fleet.omar)
    assert [row.environment for row in open_rollbacks()] == [first.environment]


def ship_api_and_worker(fleet, *earlier):
    """Deploy releases of the named artifacts, then a train with both. Return the train and its request."""
    world = fleet.payments
    withdraw(fleet.requests[0].pk, by=fleet.priya)

    def approved(*names):
        return world.approve(world.request(world.release(*map(world.version, names))), "sofia")

    for names in earlier:
        deploy(approved(*names))
    before = get_deployed_state(world.staging.pk).by_artifact
    request = approved("api", "worker")
    train = fleet.create([request])
    deploy_and_sweep(request)
    roll_back_train(train, reason="Errors.", by=fleet.omar)
    [rollback] = open_rollbacks()
    deploy_and_sweep(world.approve(rollback, "sofia"))
    return train, request, before


@pytest.mark.parametrize("earlier", [[["api"], ["worker"]], [["api", "worker"], ["api"]]])
def test_rollback_restores_artifacts_that_were_released_separately(fleet, earlier):
    train, request, before = ship_api_and_worker(fleet, *earlier)
    assert (state_of(train), state_of(request), request.notices) == (
        "rolled_back",
        "rolled_back",
        [],
    )
    after = get_deployed_state(request.environment_id).by_artifact
    assert [after[name].digest for name in ("api", "worker")] == [
        before[name].digest for name in ("api", "worker")
    ]


@pytest.mark.reasons("partial_rollback")
def test_rollback_names_the_artifact_that_it_cannot_restore(fleet):
    train, request, before = ship_api_and_worker(fleet, ["api"])
    assert (state_of(train), state_of(request)) == ("rollback_stopped", "deployed")
    assert "did not roll back worker" in request.notices[0]
    verdict = create_api_client(fleet.omar).get(f"/api/v1/change-requests/{request.pk}/verdict/")
    assert verdict.json()["reasons"] == request.notices
    assert request not in type(request).objects.fully_deployed()
    assert train.members.get().problem.startswith("Cannot roll back worker:")
    assert (
        get_deployed_state(request.environment_id).by_artifact["api"].digest == before["api"].digest
    )

    skip_member(train, change_request=request.pk, by=fleet.omar)
    roll_back_train(train, reason="Errors.", by=fleet.omar)
    assert state_of(train) == "canceled"


def test_rollback_does_not_claim_to_restore_the_uri_of_a_model(fleet):
    world = fleet.payments
    withdraw(fleet.requests[0].pk, by=fleet.priya)
    old = world.version("scorer", kind="model", uri="s3://models/old")
    moved = world.version("scorer", kind="model", uri="s3://models/new", digest=old.digest)
    deploy(world.approve(world.request(world.release(old)), "sofia"))
    request = world.approve(world.request(world.release(moved)), "sofia")
    train = fleet.create([request])
    deploy_and_sweep(request)
    roll_back_train(train, reason="Errors.", by=fleet.omar)
    assert train.members.get().problem.startswith("Cannot roll back scorer:")


@pytest.mark.parametrize(
    ("earlier", "restored"),
    [
        (["both"], {"api": "old", "worker": "old"}),
        (["both", "hotfix"], {"api": "both", "worker": "hotfix"}),
        (["both", "hotfix", "both"], {"api": "both", "worker": "hotfix"}),
    ],
)
def test_rollback_of_a_release_that_ran_before_undoes_its_last_change(fleet, earlier, restored):
    world = fleet.payments
    withdraw(fleet.requests[0].pk, by=fleet.priya)
    releases = {
        "old": world.release(world.version("api"), world.version("worker")),
        "both": world.release(world.version("api"), world.version("worker")),
        "hotfix": world.release(world.version("worker")),
    }
    for name in ["old", *earlier]:
        deploy(world.approve(world.request(releases[name]), "sofia"))
    request = world.approve(world.request(releases["both"]), "sofia")
    train = fleet.create([request])
    deploy_and_sweep(request)

    roll_back_train(train, reason="Errors.", by=fleet.omar)
    [rollback] = open_rollbacks()
    deploy_and_sweep(world.approve(rollback, "sofia"))

    assert (state_of(train), state_of(request)) == ("rolled_back", "rolled_back")
    deployed = get_deployed_state(world.staging.pk).by_artifact
    for artifact, name in restored.items():
        version = releases[name].artifact_versions.get(artifact__name=artifact)
        assert deployed[artifact].digest == version.digest
