"""Setup step: protect production once the first administrator has finished configuring it."""

from typing import Any, Final

from django import forms

from catalog.actions.protect_production import protect_production
from catalog.models import Environment, Tier
from portal.setup.state import SetupState
from portal.setup.step import SetupStep, StepProgress


class ProtectionStep(SetupStep):
    """For environments created by the wizard, the first deployment completes this step."""

    name = "protection"
    position = 60
    title = "Protection"
    lead = "A second user must approve changes that could weaken a protected environment."
    submit_label = "Protect production"
    edit_label = "Protect now"

    def get_progress(self, state: SetupState) -> StepProgress:
        """Complete when every production environment is protected."""
        production = _get_production(state)
        is_done = bool(state.environments) and all(env.protected for env in production)
        messages = [_describe(env) for env in production]
        if is_done and not production:
            messages = ["This project has no production environment."]
        return StepProgress(is_done, messages)

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form | None:
        """Return an empty form, which renders as a button."""
        return None if all(env.protected for env in _get_production(state)) else forms.Form(data)

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str:
        """Protect all production environments."""
        protect_production(state.project, by=state.caller)
        return "Production is protected."


def _get_production(state: SetupState) -> list[Environment]:
    return [env for env in state.environments if env.tier == Tier.PRODUCTION]


def _describe(environment: Environment) -> str:
    if environment.protected:
        return f"{environment.name} is protected."
    if environment.protect_after_setup:
        return (
            f"{environment.name} becomes protected when the first release is deployed. From then "
            "on, a second user must approve changes that weaken its configuration."
        )
    return f"{environment.name} is not protected: one administrator can change its configuration."


STEP: Final = ProtectionStep()
