"""Celery tasks for deployments. They only dispatch; the logic is in the functions they call."""

from functools import partial
from typing import Any

from celery import shared_task
from django.db.models import Q

from audit.origin import Origin, coming_from
from catalog.models import Environment
from catalog.nudges import nudge as enqueue_task
from catalog.workers.outside_calls import call_outside
from deployments.actions.give_up_waiting import give_up_waiting
from deployments.actions.judge_what_runs import judge_what_runs
from deployments.carry_out import carry_out as carry_out_change_request
from deployments.dry_run import dry_run as dry_run_of_change_request
from deployments.executors.work import lease_end
from deployments.models import Deployment, TargetTest
from deployments.queue import (
    TAKE_BACK,
    due_dry_runs,
    ever_put,
    forgotten,
    nudge,
    nudge_to_take_back,
)
from deployments.runner.endpoints import deployment_endpoint, target_endpoint
from deployments.taking_back import take_back_what_failed
from deployments.testing import TEST, answer_test
from releases.queue import CARRY_OUT, DRY_RUN, JUDGE_VERSION, nudge_dry_run


@shared_task(name=CARRY_OUT, bind=True, acks_late=True)
def carry_out(self: Any, number: int) -> None:
    """Start or continue a change request's deployment. Duplicate and late messages are harmless."""
    turn = partial(carry_out_change_request, worker=self.request.hostname or "worker")
    call_outside(deployment_endpoint(number), turn, number)


@shared_task(name=DRY_RUN, soft_time_limit=90)
def dry_run(number: int) -> None:
    """Run a change request's dry run if it is due."""
    endpoint = target_endpoint(Q(environment__change_requests=number))
    call_outside(endpoint, dry_run_of_change_request, number)


@shared_task(name=TEST, soft_time_limit=90)
def answer_target_test(target_id: int) -> None:
    """Run a target's pending connection test."""
    # A test also probes the hosts of the target's checks, so it must not count against the target's limit.
    call_outside(f"test:{target_endpoint(Q(pk=target_id))}", answer_test, target_id)


@shared_task(name=TAKE_BACK, soft_time_limit=60)
def take_back(deployment_id: int) -> None:
    """Submit the automatic rollback request for a deployment that failed verification."""
    with coming_from(Origin("worker")):
        take_back_what_failed(deployment_id)


@shared_task(name=JUDGE_VERSION, soft_time_limit=60)
def judge_version(artifact_version_id: int) -> None:
    """Re-evaluate the gates in every environment to which the version has been deployed."""
    with coming_from(Origin("worker")):
        for environment_id in ever_put(artifact_version_id):
            judge_what_runs(environment_id)


@shared_task(name="deployments.judge_everything", soft_time_limit=1500)
def judge_everything() -> None:
    """Re-evaluate the gates in all environments, to catch expired waivers and lost messages."""
    with coming_from(Origin("worker")):
        for environment_id in Environment.objects.in_use().values_list("pk", flat=True):
            judge_what_runs(environment_id)


@shared_task(name="deployments.sweep", soft_time_limit=60)
def sweep() -> None:
    """Recover stalled work: lost messages, expired leases, due retries and overdue results."""
    with coming_from(Origin("worker")):
        # A live worker renews its lease within this time.
        Deployment.objects.from_a_later_clock().update(lease_until=lease_end(), try_again_at=None)
        for number in forgotten():
            nudge(number)
        for number in due_dry_runs():
            nudge_dry_run(number)
        for deployment_id in Deployment.objects.filter(is_to_take_back=True).values_list(
            "pk", flat=True
        ):
            nudge_to_take_back(deployment_id)
        for target_id in TargetTest.objects.forgotten().values_list("pk", flat=True):
            enqueue_task(TEST, target_id)
        for deployment_id in Deployment.objects.overdue().values_list("pk", flat=True):
            give_up_waiting(deployment_id)
