"""Store a request's risks, so that the inbox, trains, messages and the API need no further queries."""

from collections.abc import Iterable

from django.db.models import Q

from releases.changes.queue import enqueue_reevaluation
from releases.contents.request_commits import find_requests_that_may_include, get_added_commits
from releases.context.change import ChangeContext
from releases.models import ChangeRequest, ReleaseItem
from releases.reasons import Effect, Reason, Risk
from releases.reasons.stored import get_reasons, replace_reasons
from releases.rules.risks.discussion import find_open_comments
from releases.rules.risks.stage import merge_risks
from releases.states import OPEN_STATES


def store_risks(change_request: ChangeRequest, risks: Iterable[Reason]) -> None:
    """Replace the risks of a locked and saved request."""
    before = change_request.reasons, change_request.risks
    replace_reasons(change_request, Effect.RISK, risks)
    if before != (change_request.reasons, change_request.risks):
        change_request.save(update_fields=["reasons", "risks", "notices"])


def refresh_comment_risks(change_request: ChangeRequest) -> None:
    """Update the risks from a locked request's own discussion, unless it has started."""
    if change_request.state in OPEN_STATES:
        kept = [
            risk
            for risk in get_reasons(change_request, Effect.RISK)
            if not (risk.is_live and risk.code in {Risk.OPEN_QUESTION, Risk.OPEN_OBJECTION})
        ]
        comments = find_open_comments(ChangeContext(change_request))
        store_risks(change_request, merge_risks(kept, comments))


def refresh_related_risks(change_request: ChangeRequest) -> None:
    """Enqueue the evaluation of the open requests to which a rejection, failure or objection applies."""
    items = ReleaseItem.objects.filter(release=change_request.release_id)
    built = items.exclude(artifact_version__commit="").values("artifact_version__commit")
    added = change_request.rejected_commits or get_added_commits(change_request)
    related = ChangeRequest.objects.filter(
        Q(release__artifact_versions__digest__in=items.values("artifact_version__digest"))
        | Q(release__artifact_versions__commit__in=built)
        | find_requests_that_may_include(added)
        | Q(helm_values__in=[change_request.helm_values_id]),
        environment=change_request.environment_id,
        state__in=OPEN_STATES,
    ).exclude(pk=change_request.pk)
    for number in related.values_list("number", flat=True).distinct():
        enqueue_reevaluation(number)
