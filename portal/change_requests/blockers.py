"""List a change request's blockers, each with a link to the page that resolves it."""

from dataclasses import dataclass

from django.urls import reverse

from catalog.permissions import Permission
from integrations.git_providers.pending_branches import find_pending_branch_changes
from portal.change_requests.detail import ChangeRequestDetail
from releases.approvals.duties.manual_evidence import CONFIRM_OR_UPLOAD_HINT
from releases.contents.code_reviews import ReviewProblem
from releases.models import ChangeRequest, GateResult
from releases.reasons import Effect, Reason
from releases.reasons.stored import get_gate_params, get_reasons
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE
from releases.states import GateVerdict


@dataclass(frozen=True)
class BlockerLink:
    """A blocking reason and its link."""

    message: str
    url: str
    label: str


def get_blocker_links(detail: ChangeRequestDetail) -> list[Reason]:
    """Return the blockers that are not gates, which have their own rows."""
    request = detail.change_request
    name = request.environment.name
    environment_url = reverse("deployments:environment", args=[request.project.slug, name])
    return [
        _without_url_in_text(reason)
        if reason.url
        else reason.with_link(environment_url, f"View {name}")
        for reason in get_reasons(request, Effect.BLOCK)
        if not reason.gate
    ]


def _without_url_in_text(reason: Reason) -> Reason:
    return reason.with_advice("") if reason.params.get("confirmations") else reason


def link_gate(gate: GateResult, detail: ChangeRequestDetail) -> BlockerLink:
    """Return the next step for a blocking gate, with the page where it is taken."""
    if confirmation := get_gate_params(gate).get("confirmation"):
        url = reverse("catalog:config-change", args=[confirmation])
        return BlockerLink(
            f"{CONFIRM_OR_UPLOAD_HINT} A second person can confirm it.", url, "View confirmation"
        )
    if link := _link_pending_branch_change(gate, detail.change_request):
        return link
    return BlockerLink(gate.satisfied_by, *_get_gate_link(gate, detail))


def _link_pending_branch_change(gate: GateResult, request: ChangeRequest) -> BlockerLink | None:
    if get_gate_params(gate).get("review_problem") != ReviewProblem.NOT_ON_RELEASE_BRANCH:
        return None
    changes = list(find_pending_branch_changes(request.project_id).values())
    if not changes:
        return None
    message = (
        f"{gate.satisfied_by} A change to the release branches is waiting for a second person."
    )
    if len(changes) > 1:
        return BlockerLink(message, *_get_review_link(gate, request.project.slug))
    return BlockerLink(message, changes[0].get_absolute_url(), "View pending change")


def _get_authors_link(gate: GateResult, request: ChangeRequest) -> tuple[str, str]:
    if pk := get_gate_params(gate).get("unvouched"):
        return reverse(
            "models_registry:version", args=[pk], fragment="origin-title"
        ), "View version"
    if any(request.unknown_authors or ()):
        return reverse("catalog:unmatched-authors", args=[request.project.slug]), "Match authors"
    return "#authors-title", "View authors"


def is_code_review(result: GateResult, detail: ChangeRequestDetail) -> bool:
    gates = detail.policy.gates if detail.policy else ()
    return any(gate.code_review and gate.name == result.name for gate in gates)


def _get_review_link(gate: GateResult, slug: str) -> tuple[str, str]:
    problem = get_gate_params(gate).get("review_problem")
    if problem in {ReviewProblem.UNKNOWN_REVIEWER, ReviewProblem.UNKNOWN_AUTHOR}:
        return reverse("catalog:unmatched-authors", args=[slug]), "Match usernames"
    if problem in {
        ReviewProblem.NOT_CONNECTED,
        ReviewProblem.UNCONFIRMED,
        ReviewProblem.NOT_ON_RELEASE_BRANCH,
        ReviewProblem.PROVIDER_ERROR,
    }:
        return reverse("forges:repositories", args=[slug]), "View repositories"
    return "#gates-title", "View gate"


def _get_gate_link(gate: GateResult, detail: ChangeRequestDetail) -> tuple[str, str]:
    if gate.name == KNOWN_AUTHORS_GATE:
        return _get_authors_link(gate, detail.change_request)
    if is_code_review(gate, detail):
        return _get_review_link(gate, detail.change_request.project.slug)
    if gate.item is None:
        return "#gates-title", "View gate"
    page = reverse("releases:artifact-version", args=[gate.item.artifact_version_id])
    if gate.evidence_id:
        return f"{page}#evidence-{gate.evidence_id}", "View report"
    if gate.outcome == GateVerdict.INCONCLUSIVE and detail.permissions.has(Permission.ADD_EVIDENCE):
        return f"{page}#add-evidence-title", "Upload report"
    return page, f"View {gate.item}"
