"""Setup step: connect MLflow."""

from typing import Any, Final

from django import forms
from django.urls import reverse

from catalog.secrets.form_page import offer_secrets
from catalog.secrets.models import SecretSource
from common.forms.outdated import reject_if_outdated
from models_registry.actions.change_registry import change_registry
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.request_sync import request_sync
from models_registry.models import Registry, SyncResult
from models_registry.models.registry_kind import DEFAULT_KIND, get_registry_kinds
from models_registry.registry_forms import RegistryForm
from portal.setup.state import SetupState
from portal.setup.step import SetupStep, StepProgress


class RegistryStep(SetupStep):
    name = "registry"
    position = 5
    title = "Model registry"
    lead = "Gatehouse imports your models and their metrics. Your training code stays as it is."
    submit_label = "Connect MLflow"

    def is_shown(self, state: SetupState) -> bool:
        return state.is_model_path and not state.skips_registry

    def get_progress(self, state: SetupState) -> StepProgress:
        """Complete when a registry has been read."""
        if not state.registries:
            return _offer_to_skip(state)
        results = {row.sync.result for row in state.registries}
        is_done = SyncResult.SUCCEEDED in results or bool(state.models)
        return StepProgress(
            is_done,
            [f"{row.tracking_url}: {_describe_sync(row)}" for row in state.registries],
            is_pending=not is_done,
        )

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form:
        current = _find_mlflow(state)
        form = RegistryForm(
            data,
            auto_id="registry_%s",
            project=state.project,
            product=get_registry_kinds()[DEFAULT_KIND],
            initial=vars(current) if current else None,
        )
        del form.fields["webhook_secret"], form.fields["is_active"]
        return offer_secrets(reject_if_outdated(form), [state.project], SecretSource.MLFLOW)

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str:
        if current := _find_mlflow(state):
            spec = RegistrySpec(**fields, webhook_secret=current.webhook_secret)
            request_sync(change_registry(current, spec, by=state.caller), by=state.caller)
        else:
            create_registry(state.project, DEFAULT_KIND, RegistrySpec(**fields), by=state.caller)
        return "Registry saved."


def _offer_to_skip(state: SetupState) -> StepProgress:
    """A pipeline can register the models of a service that Gatehouse cannot read."""
    url = reverse("portal:set-up", args=[state.project.slug], query={"no-registry": ""})
    return StepProgress(links=[(url, "Continue without a registry")])


def _find_mlflow(state: SetupState) -> Registry | None:
    return Registry.objects.filter(project=state.project, kind=DEFAULT_KIND).order_by("pk").first()


def _describe_sync(registry: Registry) -> str:
    texts: dict[str, str] = {SyncResult.NEVER: "connecting…", SyncResult.SUCCEEDED: "connected."}
    return texts.get(registry.sync.result, registry.sync.sentence)


STEP: Final = RegistryStep()
