"""Record that a pipeline job deploys to a report-only environment now."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.errors import NotFound
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from common.governance import Exemption, governed
from deployments.actions.claim import start_deployment_if_allowed
from deployments.audit_events import DeploymentEvent
from deployments.errors import (
    DeploymentInProgress,
    EnvironmentEnforced,
    NotAwaitingResult,
    RequestEnded,
)
from deployments.lifecycle import transitions
from deployments.lifecycle.job_claims import store_claim
from deployments.lifecycle.job_inputs import JobInputs
from deployments.lifecycle.outage_holds import check_not_held
from deployments.lifecycle.pipeline_runs import assign_to_pipeline_run
from deployments.lifecycle.state_history import record_history
from deployments.models import Deployment, Target
from releases.actions.submit import open_change_request
from releases.calendar.advisory_lock import lock_calendar_shared
from releases.changes.locking import lock_change_request
from releases.clearance import check_clearance
from releases.history.outdated_builds import check_not_outdated
from releases.models import ChangeRequest, Release
from releases.state_history.writer import HistoryWriter


@governed(Exemption.RESULTS)
@transaction.atomic(durable=True)
def start_report_only(
    environment: Environment,
    *,
    release: str = "",
    change_request: int | None = None,
    token: str,
    inputs: JobInputs | None = None,
    no_downgrade: bool = False,
    by: User,
) -> Deployment | None:
    """Start and claim a deployment without waiting. A rerun gets a new change request.

    Returns None if there is no such release, for example after an outage. The state is unknown then.

    Args:
        release: the version that the job deploys.
        change_request: names the release instead.
        token: authenticates the job's reports.
        no_downgrade: deploy in order, and deploy a named request only if it is still open.

    Raises:
        NotPermitted: without ``submit_change``.
        EnvironmentEnforced: the environment is not report-only.
        NotFound: the environment has no such change request.
        DeploymentInProgress, OutdatedBuild, RequestEnded: only with ``no_downgrade``.
    """
    lock_calendar_shared()
    environment = lock_row(environment)
    require_permission(Permission.SUBMIT_CHANGE, by, environment)
    if not environment.report_only:
        raise EnvironmentEnforced(
            f"The policy of {environment.name} is enforced. Remove --fail-open and "
            "GATEHOUSE_FAIL_OPEN from the pipeline, and run it again."
        )
    deployed = _find_release(environment, release, change_request)
    if no_downgrade:
        _check_none_in_progress(environment)
    if deployed is None:
        _record_unregistered(environment, release or "unknown", by=by)
        return None
    _end_unfinished(environment)
    request = _lock_open_request(environment, deployed)
    if no_downgrade:
        check_not_outdated(deployed, environment)
        if change_request and (request is None or request.pk != change_request):
            raise RequestEnded(f"CR-{change_request} has ended, and cannot be deployed again.")
    request = request or open_change_request(deployed, environment, by=by)
    if no_downgrade:
        check_not_held(request)
    clearance = check_clearance(request)
    work = start_deployment_if_allowed(request, clearance) if request.is_report_only else None
    if work is None:
        raise NotAwaitingResult(f"{request.label} imports this release. Withdraw it first.")
    assign_to_pipeline_run(request, by)
    store_claim(work.deployment, token, inputs, by=by)
    return work.deployment


def _record_unregistered(environment: Environment, version: str, *, by: User) -> None:
    now = timezone.now()
    Target.objects.filter(environment=environment).update(unregistered_at=now)
    record_history(environment.pk)
    writer = HistoryWriter(environment.pk)
    writer.add_unregistered(now)
    writer.save()
    record(DeploymentEvent.REPORT_ONLY_UNREGISTERED, subject=environment, by=by, version=version)


def _find_release(environment: Environment, version: str, number: int | None) -> Release | None:
    if number is None:
        return Release.objects.filter(project=environment.project_id, version=version).first()
    request = environment.change_requests.filter(pk=number).first()
    if request is None:
        raise NotFound(f"CR-{number} does not exist for {environment.name}.")
    return request.release


def _lock_open_request(environment: Environment, release: Release) -> ChangeRequest | None:
    request = ChangeRequest.objects.open().filter(environment=environment, release=release).first()
    locked = lock_change_request(request.pk) if request else None
    return locked if locked and not locked.is_final else None


def _check_none_in_progress(environment: Environment) -> None:
    """A job that has stopped sending heartbeats does not count."""
    unfinished = Deployment.objects.unfinished().filter(environment=environment)
    if other := unfinished.filter(give_up_at__gt=timezone.now()).first():
        raise DeploymentInProgress(
            f"The deployment of CR-{other.change_request_id} to {environment.name} is in progress."
        )


def _end_unfinished(environment: Environment) -> None:
    """An environment has one deployment at a time, and this job does not wait."""
    unfinished = Deployment.objects.unfinished().filter(environment=environment)
    for pk in unfinished.values_list("pk", flat=True):
        deployment = Deployment.objects.lock_with_request(pk)
        if not deployment.is_finished:
            transitions.mark_errored(
                deployment,
                why="A report-only deployment started before this one ended, so the outcome is unknown.",
            )
