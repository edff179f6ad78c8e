"""Record the deployment result reported by the run that used the approval."""

from typing import Any

from django.db import transaction
from django.db.models import Q, QuerySet

from catalog.errors import NotPermitted
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from common.db.compiled_query import compiled_values
from common.governance import Exemption, governed
from deployments.actions.submit_manual_result import record_manual_result
from deployments.models import Deployment
from integrations.ci_gates.models import GateRequest


@governed(Exemption.RESULTS)
@transaction.atomic(durable=True)
def report_result(
    environment: Environment, *, run: str, result: str, comment: str = "", by: User
) -> Deployment:
    """End the manual deployment that the run was cleared for. Repeating a report changes nothing.

    Raises:
        NotPermitted: the run used no approval here, or another account requested it. Service accounts
            need ``submit_change``, users ``deploy_to_environment``.
        NotAwaitingResult: the target is not manual, or the deployment ended with another result.
        InvalidInput: the result or the comment is invalid.
    """
    require_permission(
        Permission.DEPLOY if by.is_person else Permission.SUBMIT_CHANGE, by, environment
    )
    deployments = _load_cleared_deployments(environment.pk, run, by.pk)
    if not deployments:
        raise NotPermitted(
            f"Run {run!r} has not used an approval for {environment.name} with this account. Only the "
            "run that the gate approved can report the result."
        )
    deployment = Deployment.objects.lock_with_request(deployments[0][0])
    if not (deployment.is_finished and deployment.state == result):
        record_manual_result(deployment, result, comment, by=by)
    return deployment


@compiled_values
def _load_cleared_deployments(
    environment_id: int, run: str, account_id: int
) -> QuerySet[Deployment, Any]:
    cleared = GateRequest.objects.filter(
        Q(asked_by=None) | Q(asked_by=account_id),
        environment=environment_id,
        run=run,
        has_claimed=True,
    )
    return Deployment.objects.filter(
        change_request__in=cleared.values("change_request")
    ).values_list("pk")
