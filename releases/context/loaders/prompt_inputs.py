"""The state of a release's prompts in their registry."""

from typing import TYPE_CHECKING

from catalog.models import ArtifactKind
from models_registry.models import ModelVersion
from releases.context.gate_inputs import PromptInputs
from releases.models import ChangeKind
from releases.states import OPEN_STATES

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


def load_prompt_inputs(change: "ChangeContext") -> PromptInputs:
    """Runs one query, or none if the release has no prompt."""
    ids = [row.pk for row in change.versions if row.artifact.kind == ArtifactKind.PROMPT]
    if not ids:
        return PromptInputs()
    request = change.change_request
    prompts = ModelVersion.objects.prompts().filter(artifact_version__in=ids)
    rows = list(prompts.values_list("artifact_version", "metrics_checked_at", "metrics_error"))
    awaits_read = request.needs_current_metrics and request.state in OPEN_STATES
    return PromptInputs(
        changed=() if request.kind == ChangeKind.ROLLBACK else change.changed,
        imported={pk for pk, _, _ in rows},
        is_unread=awaits_read and any(not at or at < request.requested_at for _, at, _ in rows),
        has_error=any(error for _, _, error in rows),
    )
