"""The MLflow registry kind."""

from urllib.parse import quote, urlencode

from django.conf import settings
from django.utils.module_loading import import_string

from models_registry.clients.base import ModelRegistry
from models_registry.clients.registries.mlflow.limits import describe_managed_service
from models_registry.clients.registries.mlflow.names import fetch_model_names
from models_registry.models import RegisteredModel, Registry
from models_registry.models.registry_kind import RegistryKind


class Mlflow(RegistryKind):
    """An MLflow tracking server."""

    name = "mlflow"
    label = "MLflow"
    url_help = "The tracking server, such as https://mlflow.example.com."
    credentials_help = "a token or user:password"
    pattern_help = "Also import the models that match, including future ones: credit-*, fraud-*."
    has_webhooks = True
    has_workspaces = True
    lists_models = True

    def describe_unsupported(self, url: str) -> str:
        return describe_managed_service(url)

    def build_page_url(self, model: RegisteredModel, number: int | None = None) -> str:
        registry, name = model.registry, quote(model.name, safe="")
        query = {"workspace": registry.workspace} if registry.workspace else {}
        if model.is_prompt:
            path = f"prompts/{name}"
            query |= {"promptVersion": str(number)} if number else {}
        else:
            path = f"models/{name}/versions/{number}" if number else f"models/{name}"
        return f"{registry.tracking_url}/#/{path}?{urlencode(query)}".removesuffix("?")

    def build_run_url(self, registry: Registry, experiment_id: str, run_id: str) -> str:
        path = f"experiments/{quote(experiment_id, safe='')}/runs/{quote(run_id, safe='')}"
        query = f"?{urlencode({'workspace': registry.workspace})}" if registry.workspace else ""
        return f"{registry.tracking_url}/#/{path}{query}"

    def list_model_names(self, registry: Registry, secret: str) -> list[str]:
        return fetch_model_names(registry.tracking_url, secret, registry.workspace)

    def connect(self, registry: Registry, secret: str) -> ModelRegistry:
        """Return a client from the factory named in MODEL_REGISTRY_CLIENT."""
        factory = import_string(settings.MODEL_REGISTRY_CLIENT)
        options = {"workspace": registry.workspace} if registry.workspace else {}
        client: ModelRegistry = factory(registry.tracking_url, secret, **options)
        return client


KIND = Mlflow()
