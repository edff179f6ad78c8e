"""Store a request's risks, so that the inbox, trains, messages and the API need no further queries."""

from dataclasses import asdict

from django.db.models import Q

from releases.changes.queue import enqueue_reevaluation
from releases.evaluation.evaluator import ChangeRequestEvaluation
from releases.models import ChangeRequest, ReleaseItem
from releases.risks.evaluated import find_evaluated_risks
from releases.risks.risk import RISK_COLLECTOR, get_stored_risks
from releases.states import OPEN_STATES


def store_risks(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation | None = None
) -> None:
    """Update the risks of a locked and saved request. Without an evaluation, the last one counts."""
    evaluated = (
        find_evaluated_risks(change_request, evaluation)
        if evaluation
        else get_stored_risks(change_request)
    )
    risks = [asdict(risk) for risk in RISK_COLLECTOR.load()(change_request, evaluated)]
    if risks != change_request.risks:
        change_request.risks = risks
        change_request.save(update_fields=["risks"])


def refresh_related_risks(change_request: ChangeRequest) -> None:
    """Enqueue the evaluation of the open requests to which a rejection, failure or objection applies."""
    items = ReleaseItem.objects.filter(release=change_request.release_id)
    related = ChangeRequest.objects.filter(
        Q(release__artifact_versions__digest__in=items.values("artifact_version__digest"))
        | Q(helm_values__in=[change_request.helm_values_id]),
        environment=change_request.environment_id,
        state__in=OPEN_STATES,
    ).exclude(pk=change_request.pk)
    for number in related.values_list("number", flat=True).distinct():
        enqueue_reevaluation(number)
