"""List a change request's blockers, each with a link to the page that resolves it."""

import re
from dataclasses import dataclass, replace

from django.urls import reverse

from catalog.permissions import Permission
from models_registry.sync.identity import NEW_RELEASE_HINT
from portal.change_requests.detail import ChangeRequestDetail
from releases.contents.code_reviews import MATCH_USERS_HINT, REPOSITORY_HINT
from releases.evaluation.evaluator import ASSIGN_ROLE_HINT
from releases.evaluation.gate_finding import BUILD_LABEL, KNOWN_AUTHORS_GATE
from releases.history.model_additions import check_composed_release
from releases.models import ChangeRequest, GateResult
from releases.quarantine.lookup import IS_QUARANTINED
from releases.states import GateVerdict

_CONFIRMATION_URL = re.compile(r" at \S+/config-changes/([0-9]{1,18})/(?: and \S+)*\Z")


@dataclass(frozen=True)
class BlockerLink:
    """A blocking reason and its link."""

    message: str
    url: str
    label: str
    is_gate: bool = False


def get_blocker_links(detail: ChangeRequestDetail) -> list[BlockerLink]:
    """Return the blockers that prevent the request from being approved."""
    gates = {gate.sentence: gate for gate in detail.gates}
    links = []
    for message in detail.change_request.blocking:
        if gate := gates.get(message) or gates.get(message.rpartition(f" {BUILD_LABEL}")[0]):
            links.append(replace(link_gate(gate, gate.sentence, detail), is_gate=True))
        else:
            links.append(
                link_confirmation(message)
                or BlockerLink(message, *_get_other_link(message, detail))
            )
    return links


def link_gate(gate: GateResult, message: str, detail: ChangeRequestDetail) -> BlockerLink:
    """Return a message about a blocking gate, with the page that resolves it."""
    return link_confirmation(message) or BlockerLink(message, *_get_gate_link(gate, detail))


def link_confirmation(message: str) -> BlockerLink | None:
    """Turn the URL of a credential's confirmation at the end of a message into a link."""
    match = _CONFIRMATION_URL.search(message)
    if match is None:
        return None
    url = reverse("catalog:config-change", args=[match[1]])
    return BlockerLink(f"{message[: match.start()]}.", url, "View confirmation")


def _get_authors_link(request: ChangeRequest) -> tuple[str, str]:
    if any(request.unknown_authors or ()):
        return reverse("catalog:unmatched-authors", args=[request.project.slug]), "Match authors"
    return "#authors-title", "View authors"


def is_code_review(result: GateResult, detail: ChangeRequestDetail) -> bool:
    gates = detail.policy.gates if detail.policy else ()
    return any(gate.code_review and gate.name == result.name for gate in gates)


def _get_review_link(gate: GateResult, slug: str) -> tuple[str, str]:
    if gate.satisfied_by == MATCH_USERS_HINT:
        return reverse("catalog:unmatched-authors", args=[slug]), "Match usernames"
    if gate.satisfied_by == REPOSITORY_HINT:
        return reverse("forges:repositories", args=[slug]), "View repositories"
    return "#gates-title", "View gate"


def _get_gate_link(gate: GateResult, detail: ChangeRequestDetail) -> tuple[str, str]:
    if gate.name == KNOWN_AUTHORS_GATE:
        return _get_authors_link(detail.change_request)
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


def _get_other_link(message: str, detail: ChangeRequestDetail) -> tuple[str, str]:
    """Return the URL and label for a blocker that is not a gate result."""
    request = detail.change_request
    project, environment = request.project.slug, request.environment.name
    if IS_QUARANTINED in message:
        return reverse("portal:bars"), "View quarantines"
    if message.endswith(ASSIGN_ROLE_HINT):
        return reverse("catalog:project-members", args=[project]), "View members"
    if message.endswith(NEW_RELEASE_HINT):
        return reverse("releases:new-release", args=[project]), "Create release"
    if request.release.base_id and message in check_composed_release(request, detail.items):
        page = reverse("releases:new-change-request", args=[project])
        return f"{page}?again={request.number}", "Submit again"
    return reverse("deployments:environment", args=[project, environment]), f"View {environment}"
