"""Do what the workers would. Tasks are sent on commit, and the tests never commit."""

import time
from collections.abc import Callable
from contextlib import suppress

from catalog.errors import DomainError
from catalog.models import get_system_user
from deployments.actions.report import report_result
from deployments.executors.callback import build_callback_token
from deployments.runner.dry_run import dry_run
from integrations.git_providers.sync import sync_repository
from releases.actions.auto_promote import auto_promote
from releases.actions.reevaluate import reevaluate
from releases.models import AutoPromotion, ChangeRequest
from releases.states import ACTIVE_STATES
from tests.deployments.executors.gitops.scenario import turn
from tests.guarantees.one_person.pipeline import Pipeline, run_jobs

MAX_TURNS = 600


def get_open_requests():
    return ChangeRequest.objects.filter(state__in=ACTIVE_STATES).order_by("number")


def reevaluate_requests() -> None:
    for request in get_open_requests().exclude(state="deploying"):
        reevaluate(request.number, by=get_system_user())


def run_workers(
    *,
    decide: Callable[[ChangeRequest], object] = lambda request: None,
    until: Callable[[], bool] = lambda: False,
) -> bool:
    """Advance every open request as far as it goes. Stop and return true once ``until`` is."""
    for promotion in AutoPromotion.objects.pending():
        auto_promote(promotion.pk)
    for request in get_open_requests():
        states = set()
        while request.state not in states:
            states.add(request.state)
            if lookups := (request.code_review or {}).get("lookups"):
                sync_repository(lookups[0]["repository"])
                reevaluate(request.number, by=get_system_user())
                request.refresh_from_db()
            if request.state == "checking":
                dry_run(request.number)
            else:
                decide(request)
            request.refresh_from_db()
        if request.state in {"queued", "scheduled", "deploying"} and _deploy(request, until):
            return True
    return False


def _deploy(request: ChangeRequest, until: Callable[[], bool]) -> bool:
    if request.environment.name == Pipeline.name:
        with suppress(DomainError):  # a move can take away the access of CI
            run_jobs(request)
        return until()
    for _ in range(MAX_TURNS):
        deployment = turn(request)
        if deployment is None:
            return False
        if until():
            return True
        if deployment.is_finished:
            return False
        if deployment.state == "waiting":
            if deployment.callback_digest:  # the webhook's receiver reports back
                report_result(deployment.pk, build_callback_token(deployment), result="succeeded")
            return False
        time.sleep(0.05)
    raise AssertionError(f"The deployment of {request.label} does not end.")
