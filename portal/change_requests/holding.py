"""List a change request's blockers, each with a link to the page that resolves it."""

from dataclasses import dataclass

from django.urls import reverse

from catalog.permissions import Permission
from models_registry.identity import SEAL_ANOTHER
from portal.change_requests.story import Story
from releases.bars import IS_BARRED
from releases.evaluation import GIVE_A_ROLE
from releases.findings import KNOWN_AUTHORS
from releases.models import GateResult
from releases.outcomes import GateVerdict


@dataclass(frozen=True)
class Hold:
    """A blocking reason and its link."""

    sentence: str
    url: str
    label: str


def holds_of(detail: Story) -> list[Hold]:
    """Return the blockers that prevent the request from being approved."""
    gates = {gate.sentence: gate for gate in detail.gates}
    return [
        Hold(
            message,
            *(_of_gate(gates[message], detail) if message in gates else _of(message, detail)),
        )
        for message in detail.change_request.blocking
    ]


def _of_gate(gate: GateResult, detail: Story) -> tuple[str, str]:
    if gate.name == KNOWN_AUTHORS:
        return "#authors-title", "View authors"
    if gate.item is None:
        return "#gates-title", "View gate"
    page = reverse("releases:artifact-version", args=[gate.item.artifact_version_id])
    if gate.evidence_id:
        return f"{page}#evidence-{gate.evidence_id}", "View report"
    if gate.outcome == GateVerdict.INCONCLUSIVE and detail.permissions.may(Permission.ADD_EVIDENCE):
        return f"{page}#add-evidence-title", "Add evidence"
    return page, f"View {gate.item}"


def _of(message: str, detail: Story) -> tuple[str, str]:
    """Return the URL and label for a blocker that is not a gate result."""
    request = detail.change_request
    project, environment = request.project.slug, request.environment.name
    if IS_BARRED in message:
        return reverse("portal:bars"), "View quarantines"
    if message.endswith(GIVE_A_ROLE):
        return reverse("catalog:project-members", args=[project]), "View members"
    if message.endswith(SEAL_ANOTHER):
        return reverse("releases:new-release", args=[project]), "Create release"
    return reverse("deployments:environment", args=[project, environment]), f"View {environment}"
