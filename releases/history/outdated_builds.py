"""Why a pipeline that runs with ``--no-downgrade`` must not request or deploy a release."""

from collections.abc import Sequence

from django.conf import settings
from django.db.models import Q
from django.urls import reverse
from django.utils.http import urlencode

from catalog.models import Environment, Tier
from releases.errors import OutdatedBuild
from releases.history.later_builds import compare_with_deployed, was_requested_as_downgrade
from releases.history.superseding import find_superseding_request, get_superseded_by
from releases.models import ApprovalDecision, ChangeKind, ChangeRequest, Release
from releases.states import OPEN_STATES, ChangeRequestState


def check_not_outdated(release: Release, environment: Environment) -> None:
    """Raise ``OutdatedBuild`` for an outdated release. The caller has locked the environment."""
    if reason := explain_outdated(release, environment):
        raise OutdatedBuild(reason)


def explain_outdated(release: Release, environment: Environment) -> str:
    """Return why the release is outdated in the environment; empty if it is not."""
    requests = _load_requests(release, environment)
    reason = _explain_in_environment(release, environment, requests)
    return reason if reason or requests else _explain_passed_over(release, environment)


def _load_requests(release: Release, environment: Environment) -> list[ChangeRequest]:
    """Return the release's requests, newest first."""
    return list(environment.change_requests.filter(Q(release=release) | Q(release__base=release)))


def _explain_active(request: ChangeRequest, requests: Sequence[ChangeRequest]) -> str:
    if request.kind == ChangeKind.ROLLBACK or request.run_cleared_at:
        return ""
    if request.state in OPEN_STATES and (newer := find_superseding_request(request)):
        return f"{request.label} is superseded by {newer}."
    is_from_person = request.requested_by.is_person
    reason = _explain_replaced(
        request.release, request.environment, () if is_from_person else requests
    )
    if not reason or (is_from_person and was_requested_as_downgrade(request)):
        return ""
    # An approval that predates the downgrade is invalidated before the request can be cleared.
    approvals = request.approvals.filter(decision=ApprovalDecision.APPROVED, voided_at=None)
    if not request.is_report_only and approvals.exists():
        return ""
    return f"{reason} {request.label} stays open: withdraw it, or deploy it without --no-downgrade."


def _explain_in_environment(
    release: Release, environment: Environment, requests: Sequence[ChangeRequest]
) -> str:
    if active := next((row for row in requests if not row.is_final), None):
        return _explain_active(active, requests)
    if requests and requests[0].state == ChangeRequestState.SUPERSEDED:
        return f"{requests[0].label} was superseded by {get_superseded_by(requests[0])}."
    return _explain_replaced(release, environment, requests)


def _explain_replaced(
    release: Release, environment: Environment, requests: Sequence[ChangeRequest]
) -> str:
    """Describe a later build that runs, or what ended the last deployment among the requests."""
    comparisons = compare_with_deployed(release, environment.pk)
    if later := next((deployed for row in comparisons for deployed in row.later), None):
        is_contained = any(later in row.descendants for row in comparisons)
        advice = "" if is_contained else f" {_advise_on_hotfix(release, environment)}"
        return (
            f"{environment.name} {'runs' if later.is_certain else 'may run'} {later.version} "
            f"(CR-{later.number}), which is later than release {release}.{advice}"
        )
    last = next((row for row in requests if row.deployed_at), None)
    if last is None or last.deployed_at is None:
        return ""
    if last.has_been_rolled_back:
        return f"Release {release} was deployed to {environment.name}, and then rolled back."
    for other in (deployed for row in comparisons for deployed in row.replaced):
        if other.is_certain and other.since and other.since > last.deployed_at:
            return (
                f"Release {release} was deployed to {environment.name}, and then replaced by "
                f"{other.release} (CR-{other.number})."
            )
    return ""


def _advise_on_hotfix(release: Release, environment: Environment) -> str:
    """Link to the emergency request for this environment if it is production, or else for the next such."""
    production = Environment.objects.in_use().filter(
        project=environment.project_id, tier=Tier.PRODUCTION, position__gte=environment.position
    )
    target = production.order_by("position").first() or environment
    page = reverse("releases:new-change-request", args=[environment.project.slug])
    query = urlencode(
        {"release": str(release.pk), "environment": str(target.pk), "kind": ChangeKind.EMERGENCY}
    )
    return (
        f"If it is a hotfix, request it for {target.name} as an emergency change: "
        f"{settings.PUBLIC_URL.rstrip('/')}{page}?{query}"
    )


def _explain_passed_over(release: Release, environment: Environment) -> str:
    """Look at the earlier environments, back to the nearest one that the release has reached."""
    earlier = Environment.objects.in_use().filter(
        project=environment.project_id, position__lt=environment.position
    )
    for previous in earlier.order_by("-position"):
        requests = _load_requests(release, previous)
        if any(row.deployed_at for row in requests):
            break
        if reason := _explain_in_environment(release, previous, requests):
            return f"Release {release} was not deployed to {previous.name}: {reason}"
    return ""
