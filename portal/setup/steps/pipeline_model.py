"""Setup step: name the model that the pipeline registers, if Gatehouse cannot read its service."""

from typing import Any, Final

from django import forms
from django.urls import reverse

from catalog.actions.set_pipeline_settings import set_pipeline_settings
from catalog.permissions import Permission
from common.forms.outdated import reject_if_outdated
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from integrations.ci_identity.pipelines.plan import DEFAULT_BUILD_OUTPUT
from portal.setup.state import SetupState
from portal.setup.step import SetupStep, StepProgress


class PipelineModelForm(forms.Form):
    model = forms.CharField(
        label="Model name",
        help_text="Its name in Gatehouse, such as churn.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    is_model_only = forms.BooleanField(
        label="The project ships only this model",
        required=False,
        help_text="Leave this off if the pipeline also builds an image or a file.",
    )

    def __init__(self, state: SetupState, data: Any = None) -> None:
        super().__init__(data, auto_id="pipeline_%s", initial=state.project.pipeline_settings)
        if state.pipeline_model:
            self.fields["model"].required = False
            self.fields["model"].help_text += " Leave empty to stop registering it."


class PipelineModelStep(SetupStep):
    """Takes the place of the registry step."""

    name = "pipeline-model"
    position = 6
    title = "Model from CI"
    lead = "Your pipeline downloads the model, and registers it with its metrics."
    submit_label = "Save model"
    required_permission = Permission.MANAGE_SERVICE_ACCOUNTS

    def is_shown(self, state: SetupState) -> bool:
        return bool(state.pipeline_model) or state.chose_no_registry

    def get_progress(self, state: SetupState) -> StepProgress:
        url = reverse("portal:set-up", args=[state.project.slug], query={"model": ""})
        links = [(url, "Connect a registry")] if state.skips_registry else []
        if not state.pipeline_model:
            return StepProgress(links=links)
        message = f"The pipeline registers {state.pipeline_model}."
        return StepProgress(is_done=True, messages=[message], links=links)

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form:
        return reject_if_outdated(PipelineModelForm(state, data))

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str:
        saved = state.project.pipeline_settings
        defaults = {"system": "", "running_version": "", "build_output": DEFAULT_BUILD_OUTPUT}
        set_pipeline_settings(state.project, **defaults | saved | fields, by=state.caller)
        if saved.get("system"):
            return "Saved. Copy the pipeline to your repository again."
        return "Model saved."


STEP: Final = PipelineModelStep()
