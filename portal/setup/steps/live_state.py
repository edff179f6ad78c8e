"""Setup step: import what already runs, so that it is the first rollback target."""

from typing import Any, Final

from django import forms
from django.urls import reverse

from catalog.errors import InvalidState
from catalog.permissions import Permission
from portal.setup.imports import describe_import, list_importable_targets, request_imports
from portal.setup.state import SetupState
from portal.setup.step import SetupStep, StepProgress
from releases.changes.list_rows import get_change_request_url
from releases.models import ChangeRequest
from releases.reasons import Blocker, Effect
from releases.reasons.stored import get_reasons
from releases.states import ChangeRequestState

_MAX_SKIPPED: Final = 5


class ImportStep(SetupStep):
    """Follows the team and the model, because an import is a change request under their policy."""

    name = "import"
    position = 37
    title = "Import"
    lead = (
        "An import approves what already runs, binds its workloads and makes it the first rollback "
        "target. Nothing in the cluster changes."
    )
    submit_label = "Request import"
    edit_label = "Import"
    required_permission = Permission.SUBMIT_CHANGE

    def is_shown(self, state: SetupState) -> bool:
        return bool(state.unimported_targets or state.imports)

    def get_progress(self, state: SetupState) -> StepProgress:
        """Complete once every import is requested, so that the setup does not wait for approvers."""
        messages, links = [], []
        for request in state.imports.values():
            name = request.environment.name
            skipped = (request.imported or {}).get("skipped", ())
            messages += [f"Not imported in {name}: {text}" for text in skipped[:_MAX_SKIPPED]]
            if request.state == ChangeRequestState.DEPLOYED:
                messages.append(f"{name}: imported in {request.label}.")
                continue
            status, blocker = request.get_state_display().lower(), " ".join(request.blocking[:1])
            if state.invitations and _lacks_approvers(request):
                status, blocker = "waiting for the invited approvers", ""
            messages.append(f"{name}: {request.label} is {status}. {blocker}")
            links.append((get_change_request_url(request.number), f"View {request.label}"))
        importable = list_importable_targets(state)
        for target in state.unimported_targets if state.policies else ():
            name = target.environment.name
            if target in importable:
                url = reverse("deployments:import", args=[state.project.slug, name])
                messages.append(f"{name}: {describe_import(target)}")
                links.append((url, f"Review the import of {name}"))
            else:
                messages.append(f"{name}: not imported yet. A developer can request the import.")
        return StepProgress(not state.unimported_targets, messages, links=links)

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form | None:
        """Return an empty form, which renders as a button."""
        return forms.Form(data) if list_importable_targets(state) else None

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str:
        if not (targets := list_importable_targets(state)):
            raise InvalidState("There is nothing that you can import.")
        return " ".join(request_imports(state, targets))


def _lacks_approvers(request: ChangeRequest) -> bool:
    return any(row.code == Blocker.TOO_FEW_APPROVERS for row in get_reasons(request, Effect.BLOCK))


STEP: Final = ImportStep()
