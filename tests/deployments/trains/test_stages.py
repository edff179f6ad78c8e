"""Stage order, bake time and the checks between stages. No task is delivered, only the sweep runs."""

from datetime import timedelta

import pytest
from django.db import transaction
from django.utils import timezone

from audit.models import Event
from deployments.actions.accept_finding import accept_finding
from deployments.actions.create_cluster import create_cluster
from deployments.actions.set_target import TargetSpec, set_target
from deployments.findings.transitions import close_finding
from deployments.live_state.rollback import roll_back
from deployments.models import Snapshot, Watcher
from deployments.trains.actions.control import pause_train, resume_train
from deployments.trains.actions.create_train import NewRequest, StageSpec, create_train
from deployments.trains.tasks import sweep
from integrations.ci_gates.actions.check_gate import check_gate
from releases.actions.add_quarantine import add_quarantine
from releases.actions.create_period import create_calendar_period
from releases.actions.remove_period import remove_calendar_period
from releases.actions.withdraw import withdraw
from releases.models import ChangeRequest
from releases.tasks import sweep as sweep_requests
from tests import factories
from tests.deployments.stop.support import stop
from tests.deployments.trains.scenario import (
    blockers_of,
    deploy,
    deploy_and_sweep,
    finish_bake,
    fire_alert,
    state_of,
    try_to_start,
)


def problems_of(train):
    return " ".join(train.members.values_list("problem", flat=True)).strip()


def test_a_stage_deploys_in_parallel_and_the_next_waits_for_all_of_it(fleet):
    staging, production, lending = fleet.requests
    train = fleet.create([staging, lending], [production])
    assert [state_of(request) for request in fleet.requests] == ["queued", "scheduled", "queued"]
    assert f"Release train {train.label} (Spring) deploys this request in stage 2" in blockers_of(
        production
    )
    assert try_to_start(lending)
    deploy_and_sweep(staging)
    assert not try_to_start(production)
    deploy_and_sweep(lending)
    production.refresh_from_db()
    assert production.check_again_at <= timezone.now(), (
        "the request sweep finds it without a message"
    )
    deploy_and_sweep(production)
    sweep()
    assert state_of(train) == "completed"
    types = Event.objects.filter(stream=train.audit_stream).order_by("pk")
    assert [event.type.removeprefix("trains.") for event in types] == [
        "created",
        "stage_passed",
        "stage_passed",
        "completed",
    ]


def test_a_request_that_needs_no_approval_is_held_from_its_first_transaction(fleet):
    world = fleet.lending
    world.policy("open", approvals=[])
    stages = [
        StageSpec(change_requests=[fleet.requests[0].pk]),
        StageSpec(new_requests=[NewRequest(world.release(), world.staging)]),
    ]
    train = create_train(name="Spring", stages=stages, by=fleet.priya)
    request = train.members.last().change_request
    assert (request.state, request.reason) == ("scheduled", "Spring")
    assert not try_to_start(request)


def test_a_ci_gate_waits_for_the_stage_and_for_a_pause(fleet):
    first, second, _ = fleet.requests
    train, ci = fleet.create(), factories.service_account(fleet.payments.project).user

    def decide():
        commit = second.release.artifact_versions.get().commit
        arguments = {"run": "1", "commit": commit, "change_request": second.label}
        return check_gate(second.environment, **arguments, by=ci).decision

    assert decide() != "approved"
    deploy_and_sweep(first)
    assert try_to_start(second)
    pause_train(train, by=fleet.priya)
    assert decide() != "approved"
    resume_train(train, by=fleet.priya)
    assert decide() == "approved"


def test_the_next_stage_waits_for_the_bake_time(fleet):
    first, second, _ = fleet.requests
    train = fleet.create(bake_seconds=3600)
    deploy_and_sweep(first)
    sweep()
    assert not try_to_start(second)
    finish_bake(train)
    assert try_to_start(second)


def test_an_alert_that_was_resolved_between_two_sweeps_stops_the_train(fleet):
    first, second, _ = fleet.requests
    train = fleet.create(bake_seconds=3600)
    deploy_and_sweep(first)
    with transaction.atomic():
        close_finding(fire_alert(first.environment), "Resolved.")
    finish_bake(train)
    assert (state_of(train), try_to_start(second)) == ("stopped", False)
    assert "Alert firing" in problems_of(train)
    resume_train(train, by=fleet.priya)
    sweep()
    assert not try_to_start(second), "the bake time starts again"
    finish_bake(train)
    assert try_to_start(second)


def test_an_older_open_finding_holds_the_stage_until_it_is_accepted(fleet):
    first, second, _ = fleet.requests
    finding, train = fire_alert(first.environment), fleet.create()
    deploy_and_sweep(first)
    assert (state_of(train), try_to_start(second)) == ("running", False)
    assert "open finding" in problems_of(train)
    accept_finding(finding, reason="Known.", by=fleet.omar)
    sweep()
    assert try_to_start(second)


def test_bake_time_counts_only_while_the_live_state_is_known(fleet):
    first, second, _ = fleet.requests
    train, admin = fleet.create(bake_seconds=3600), factories.admin()
    deploy(first)
    spec = TargetSpec(
        executor="kubernetes", cluster=create_cluster("east", by=admin), namespace="a"
    )
    set_target(first.environment, spec, by=admin)
    sweep()
    finish_bake(train)
    assert "live state is unknown" in problems_of(train)
    Watcher.objects.create(lease_until=timezone.now() + timedelta(hours=1))
    Snapshot.objects.create(environment=first.environment, images=[])
    sweep()
    Snapshot.objects.create(
        environment=first.environment, images=[], is_known=False, why_not="Down."
    )
    Snapshot.objects.create(environment=first.environment, images=[])
    finish_bake(train)
    assert not try_to_start(second), "the gap restarted the bake time"
    Snapshot.objects.filter(is_known=False).update(seen_at=timezone.now() - timedelta(days=8))
    finish_bake(train)
    assert try_to_start(second)


def expire(fleet, request):
    ChangeRequest.objects.filter(pk=request.pk).update(expires_at=timezone.now())
    try_to_start(request)


def supersede(fleet, request):
    fleet.payments.policy("newest", approvals=[], newer_supersedes=True)
    fleet.payments.request(environment=request.environment)
    try_to_start(request)


ENDINGS = {
    "rejected": lambda fleet, request: fleet.payments.reject(request),
    "withdrawn": lambda fleet, request: withdraw(request.pk, by=fleet.omar),
    "expired": expire,
    "superseded": supersede,
    "failed": lambda fleet, request: deploy(request, "failed"),
}


@pytest.mark.parametrize("ending", ENDINGS)
def test_a_member_that_ends_stops_its_siblings_before_the_next_sweep(fleet, ending):
    first, later, sibling = fleet.requests
    train = fleet.create([first, sibling], [later])
    ENDINGS[ending](fleet, first)
    assert state_of(first) == ending
    assert not try_to_start(sibling)
    assert "has stopped" in blockers_of(sibling)
    sweep()
    assert state_of(train) == "stopped"
    assert problems_of(train) == f"The change request ended as {ending}."


def test_quarantining_a_deployed_member_stops_the_train(fleet):
    first, _, last = fleet.requests
    train = fleet.create([first], [last], bake_seconds=60)
    deploy_and_sweep(first)
    add_quarantine(first.release, reason="It corrupts data.", by=factories.admin())
    finish_bake(train)
    assert (state_of(train), try_to_start(last)) == ("stopped", False)
    assert "quarantined" in problems_of(train)


def test_a_frozen_member_delays_the_later_stages(fleet):
    first, _, last = fleet.requests
    train, now = fleet.create([first], [last]), timezone.now()
    times = {"starts_at": now, "ends_at": now + timedelta(days=1)}
    freeze = create_calendar_period(
        "freeze", name="Close", reason="Books.", projects=[first.project], **times, by=fleet.priya
    )
    sweep()
    assert (state_of(train), try_to_start(first), try_to_start(last)) == ("running", False, False)
    remove_calendar_period(freeze, reason="Done.", by=fleet.priya)
    deploy_and_sweep(first, last)
    assert state_of(train) == "completed"


def test_trains_that_cross_two_environments_in_opposite_order_both_complete(fleet):
    world, (staging, production, _) = fleet.payments, fleet.requests
    other = world.release(world.version("worker"))
    other_production, other_staging = (
        world.approve(world.request(other, environment), "sofia")
        for environment in (world.production, world.staging)
    )
    trains = [
        fleet.create([staging], [production]),
        fleet.create([other_production], [other_staging]),
    ]
    for request in (other_production, staging, production, other_staging):
        sweep_requests()
        deploy_and_sweep(request)
    assert [state_of(train) for train in trains] == ["completed", "completed"]


def test_replacing_a_release_during_its_bake_stops_the_train(fleet):
    first, world = fleet.requests[0], fleet.payments
    train = fleet.create(bake_seconds=60)
    deploy_and_sweep(first)
    newer = world.approve(world.request(), "sofia")
    deploy(newer)
    finish_bake(train)
    assert state_of(train) == "stopped"
    assert problems_of(train) == f"{newer.label} replaced payments-api during the bake time."


def test_a_waiting_member_does_not_delay_an_emergency_change_or_a_rollback(fleet):
    world, waiting = fleet.payments, fleet.requests[1]
    fleet.create()
    emergency = world.request(environment=world.production, kind="emergency", incident="INC-1")
    deploy(world.approve(emergency, "sofia"))
    deploy(world.approve(roll_back(world.production, reason="Errors.", by=fleet.omar), "sofia"))
    assert not waiting.deployments.exists()


def test_stop_of_a_member_stops_the_train(fleet):
    first, _, last = fleet.requests
    train = fleet.create([first], [last])
    assert try_to_start(first)
    stop(first, lost=True)
    finish_bake(train)
    assert (state_of(train), try_to_start(last)) == ("stopped", False)
