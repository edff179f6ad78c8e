"""Let one job of a cleared run deploy the change request."""

from django.db import transaction

from catalog.errors import NotPermitted
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from common.governance import Exemption, governed
from deployments.actions.claim import lock_for_deployment_start
from deployments.errors import NotAwaitingResult
from deployments.lifecycle.job_claims import is_claimed_by_job, is_claimed_with, store_claim
from deployments.lifecycle.job_inputs import JobInputs
from deployments.lifecycle.pipeline_runs import is_deployed_manually
from deployments.models import Deployment
from integrations.ci_gates.models import GateRequest
from releases.clearance import check_clearance


@governed(Exemption.RESULTS)
@transaction.atomic(durable=True)
def claim_for_job(
    environment: Environment,
    *,
    run: str,
    change_request: int,
    token: str,
    inputs: JobInputs | None = None,
    by: User,
) -> Deployment:
    """Reserve the deployment for the job that chose ``token``. That job may repeat the call.

    Parallel jobs and reruns share their run's ID, so the gate alone would let each of them deploy.

    Raises:
        NotPermitted: the gate has not approved this run and account for the change request.
        NotAwaitingResult: Gatehouse deploys to this target itself, another job has the claim, the
            deployment has ended, or the request has lost its clearance.
    """
    require_permission(Permission.SUBMIT_CHANGE, by, environment)
    cleared = GateRequest.objects.filter(
        environment=environment, run=run, asked_by=by, has_claimed=True
    )
    if not cleared.filter(change_request=change_request).exists():
        raise NotPermitted(
            f"The gate of {environment.name} has not approved run {run!r} of this account for "
            f"CR-{change_request}. Wait for clearance first."
        )
    lock_for_deployment_start(change_request)
    pk = Deployment.objects.filter(change_request=change_request).latest("pk").pk
    deployment = Deployment.objects.lock_with_request(pk)
    request = deployment.change_request
    if not is_deployed_manually(request):
        raise NotAwaitingResult(
            f"Gatehouse deploys to {environment.name} itself. Set its deployment target to Pipeline."
        )
    if deployment.is_finished:
        raise NotAwaitingResult(f"The deployment of {request.label} has already ended.")
    if deployment.stopped_at:
        raise NotAwaitingResult(f"{request.label} was stopped.")
    if is_claimed_by_job(pk):
        if is_claimed_with(pk, token):
            return deployment
        raise NotAwaitingResult(
            f"Another job has picked up {request.label}. If that job was lost, the deployment ends as "
            f"errored at {deployment.give_up_at:%H:%M} UTC; then submit a new change request."
        )
    clearance = check_clearance(request)
    if not clearance.granted:
        raise NotAwaitingResult(" ".join(clearance.reasons))
    store_claim(deployment, token, inputs, by=by)
    return deployment
