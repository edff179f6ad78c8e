"""Store a request's risks, so that the inbox, trains, messages and the API need no further queries."""

from collections.abc import Sequence

from django.db.models import Q

from catalog.models import Tier
from releases.changes.overtaking import find_overtaking_request
from releases.changes.queue import enqueue_reevaluation
from releases.contents.request_commits import find_requests_that_may_include, get_added_commits
from releases.evaluation.result import ChangeRequestEvaluation
from releases.models import ChangeRequest, ReleaseItem
from releases.reasons import Effect, Reason, Risk
from releases.reasons.reason import list_findings
from releases.reasons.stored import WORDING_VERSION, get_reasons, replace_reasons
from releases.rules.risks.versions import explain_overtaking


def has_outdated_risks(evaluation: ChangeRequestEvaluation) -> bool:
    request = evaluation.context.change_request
    is_due = (request.check_again_at or evaluation.at) <= evaluation.at
    if is_due or request.blocking_wording != WORDING_VERSION:
        return True
    stored = list_findings(get_reasons(request, Effect.RISK))
    # Each decision changes the reviewers of a risk with findings.
    return bool(stored or (evaluation.review.rules and evaluation.findings))


def store_overtaking(change_request: ChangeRequest) -> None:
    """Add the one risk that depends on the request's saved state."""
    if number := find_overtaking_request(change_request.pk):
        risks = with_overtaking(get_reasons(change_request, Effect.RISK), number)
        replace_reasons(change_request, Effect.RISK, risks)
        change_request.save(update_fields=["reasons", "risks"])


def with_overtaking(risks: Sequence[Reason], number: int | None) -> list[Reason]:
    others = [risk for risk in risks if risk.code != Risk.OVERTAKEN]
    return [*others, explain_overtaking(number)] if number else others


def refresh_related_risks(change_request: ChangeRequest) -> None:
    """Enqueue the evaluation of the open requests to which a rejection, failure or objection applies."""
    items = ReleaseItem.objects.filter(release=change_request.release_id)
    built = items.exclude(artifact_version__commit="").values("artifact_version__commit")
    added = change_request.rejected_commits or get_added_commits(change_request)
    requests = ChangeRequest.objects.before_deployment()
    related = requests.filter(
        Q(release__artifact_versions__digest__in=items.values("artifact_version__digest"))
        | Q(release__artifact_versions__commit__in=built)
        | find_requests_that_may_include(added)
        | Q(helm_values__in=[change_request.helm_values_id]),
        environment=change_request.environment_id,
    ).exclude(pk=change_request.pk)
    for number in related.values_list("number", flat=True).distinct():
        enqueue_reevaluation(number)


def refresh_other_production_requests(change_request: ChangeRequest) -> None:
    """Enqueue the evaluation of the requests that a rollback in this environment may put at risk."""
    if change_request.environment.tier != Tier.PRODUCTION:
        return
    requests = ChangeRequest.objects.before_deployment().filter(
        project=change_request.project_id, environment__tier=Tier.PRODUCTION
    )
    others = requests.exclude(environment=change_request.environment_id)
    for number in others.values_list("number", flat=True):
        enqueue_reevaluation(number)


def refresh_requests_with_risk(project_id: int, code: Risk) -> None:
    """Enqueue the evaluation of the project's open requests that list a risk whose cause has ended."""
    requests = ChangeRequest.objects.before_deployment().filter(
        project=project_id, risks__contains=[{"code": code}]
    )
    for number in requests.values_list("number", flat=True):
        enqueue_reevaluation(number)
