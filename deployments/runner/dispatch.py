"""Start a request's deployment job, and follow the run until it asks for clearance."""

from contextlib import suppress
from functools import partial

from django.conf import settings

from catalog.secrets.store import read_secret
from common.http.webhook_signing import SecretUnreadable
from common.leases import LeaseLost
from common.triggers.base import Job, RunPhase, RunRef, TriggerError, TriggerRejected
from common.triggers.credentials import fetch_app_token
from common.triggers.registry import TOOLS
from common.triggers.starting import StartUnknown, poll_run, start_once
from deployments.actions.dispatch import (
    claim_dispatch,
    record_dispatch_call,
    record_dispatch_error,
    record_dispatched_run,
)
from deployments.executors.pipeline.trigger import PipelineTrigger, get_trigger
from deployments.models import Dispatch
from releases.clearance.pipeline_start import DispatchState
from releases.contents.deploy_commit import get_deploy_commit
from releases.history.outdated_builds import explain_outdated


def run_dispatch(number: int, *, worker: str = "worker") -> None:
    """Take the next step, if one is due."""
    dispatch = claim_dispatch(number, worker=worker)
    if dispatch is None or not (trigger := get_trigger(dispatch.change_request.environment.target)):
        return
    with suppress(LeaseLost):
        (_follow if dispatch.state == DispatchState.STARTED else _start)(dispatch, trigger)


def _start(dispatch: Dispatch, trigger: PipelineTrigger) -> None:
    tool = TOOLS[trigger.kind]
    try:
        run = start_once(
            tool,
            _build_job(dispatch, trigger),
            called_at=dispatch.called_at,
            record_call=partial(record_dispatch_call, dispatch),
            lease_seconds=settings.PIPELINE_START_LEASE_SECONDS,
            settle_seconds=settings.PIPELINE_START_LEASE_SECONDS,
        )
    except TriggerError as error:
        record_dispatch_error(
            dispatch, error, is_final=isinstance(error, TriggerRejected | StartUnknown)
        )
    else:
        record_dispatched_run(
            dispatch, run, tool=trigger.tool, status=f"{tool.name} accepted the deployment job."
        )


def _follow(dispatch: Dispatch, trigger: PipelineTrigger) -> None:
    run = RunRef(dispatch.run_id, dispatch.url)
    try:
        status = poll_run(
            TOOLS[trigger.kind],
            _build_job(dispatch, trigger),
            run,
            called_at=dispatch.called_at or dispatch.began_at,
        )
    except TriggerError as error:
        record_dispatch_error(dispatch, error, is_final=False)
        return
    if status is None:
        record_dispatched_run(dispatch, run, tool=trigger.tool, status=dispatch.detail)
    elif status.phase in {RunPhase.SUCCEEDED, RunPhase.FAILED}:
        dispatch.url = status.run_ref.url or dispatch.url
        request = dispatch.change_request
        advice = explain_outdated(request.release, request.environment) or "Check its log."
        ended = TriggerError(f"{status.sentence} It deployed nothing. {advice}")
        record_dispatch_error(dispatch, ended, is_final=True)
    else:
        record_dispatched_run(dispatch, status.run_ref, tool=trigger.tool, status=status.sentence)


def _get_secret(dispatch: Dispatch, trigger: PipelineTrigger) -> str:
    if trigger.uses_app:
        project_id = dispatch.change_request.project_id
        is_started = dispatch.state == DispatchState.STARTED
        return fetch_app_token(project_id, trigger.address, is_started=is_started)
    try:
        return read_secret(trigger.secret)
    except SecretUnreadable as error:
        raise TriggerRejected(str(error)) from error


def _build_job(dispatch: Dispatch, trigger: PipelineTrigger) -> Job:
    request, own_id = dispatch.change_request, f"gatehouse-{dispatch.key}"
    inputs = {"request": request.label, "environment": request.environment.name}
    if trigger.is_shared:
        inputs["request_project"] = request.project.slug
    return Job(
        own_id=own_id,
        address=trigger.address,
        ref=trigger.ref,
        secret=_get_secret(dispatch, trigger),
        id_input="dispatch_id",
        inputs=inputs,
        prefers_inputs=True,
        payload=lambda: {
            "type": "pipeline.requested",
            "dispatch_id": own_id,
            "change_request": request.label,
            "project": request.project.slug,
            "environment": request.environment.name,
            "commit": get_deploy_commit(request),
        },
    )
