"""The last step: production is protected once one administrator has finished the setup."""

from typing import Any, Final

from django import forms

from catalog.actions.protect_production import protect_production
from catalog.models import Environment, Tier
from portal.set_up.situation import Situation
from portal.set_up.step import Progress, Step


class Protection(Step):
    """Completes itself with the first deployment, for environments that the wizard created."""

    name = "protection"
    position = 60
    title = "Protection"
    lead = "A second person must approve changes that could weaken a protected environment."
    submit_label = "Protect production"
    again_label = "Protect it now"

    def standing(self, here: Situation) -> Progress:
        """Done when every production environment is protected."""
        production = _get_production(here)
        is_done = bool(here.environments) and all(env.protected for env in production)
        messages = [_describe(env) for env in production]
        if is_done and not production:
            messages = ["This project has no production environment."]
        return Progress(is_done, messages)

    def form(self, here: Situation, data: Any = None) -> forms.Form | None:
        """Only a button."""
        return None if all(env.protected for env in _get_production(here)) else forms.Form(data)

    def act(self, here: Situation, fields: dict[str, Any]) -> str:
        """Protect all production environments."""
        protect_production(here.project, by=here.caller)
        return "Production is protected."


def _get_production(here: Situation) -> list[Environment]:
    return [env for env in here.environments if env.tier == Tier.PRODUCTION]


def _describe(environment: Environment) -> str:
    if environment.protected:
        return f"{environment.name} is protected."
    if environment.protect_after_setup:
        return (
            f"{environment.name} becomes protected when the first release is deployed. From then on, "
            "weakening its configuration needs a second person."
        )
    return f"{environment.name} is not protected: one administrator can change its configuration."


STEP: Final = Protection()
