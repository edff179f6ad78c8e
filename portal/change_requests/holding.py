"""What holds a change request up, each thing with the page on which somebody can do something about it."""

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
    """One line of a notice."""

    sentence: str
    url: str
    label: str


def holds_of(story: Story) -> list[Hold]:
    """Return what stands in the way of asking people."""
    gates = {each.sentence: each for each in story.gates}
    return [
        Hold(
            sentence,
            *(_of_gate(gates[sentence], story) if sentence in gates else _of(sentence, story)),
        )
        for sentence in story.change_request.blocking
    ]


def _of_gate(gate: GateResult, story: Story) -> tuple[str, str]:
    if gate.name == KNOWN_AUTHORS:
        return "#authors-title", "Who wrote it"
    if gate.item is None:
        return "#gates-title", "See the gate"
    page = reverse("releases:artifact-version", args=[gate.item.artifact_version_id])
    if gate.evidence_id:
        return f"{page}#evidence-{gate.evidence_id}", "See the report"
    if gate.outcome == GateVerdict.INCONCLUSIVE and story.permissions.may(Permission.ADD_EVIDENCE):
        return f"{page}#add-evidence-title", "Add it"
    return page, f"Open {gate.item}"


def _of(sentence: str, story: Story) -> tuple[str, str]:
    """Return the page for what is no gate's answer."""
    request = story.change_request
    project, environment = request.project.slug, request.environment.name
    if IS_BARRED in sentence:
        return reverse("portal:bars"), "See what is barred"
    if sentence.endswith(GIVE_A_ROLE):
        return reverse("catalog:project-members", args=[project]), "Who has which role"
    if sentence.endswith(SEAL_ANOTHER):
        return reverse("releases:new-release", args=[project]), "Seal another release"
    return reverse("deployments:environment", args=[project, environment]), f"Open {environment}"
