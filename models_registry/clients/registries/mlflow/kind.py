"""The MLflow registry kind."""

from urllib.parse import quote, urlencode

from django.conf import settings
from django.utils.module_loading import import_string

from models_registry.clients.base import ModelRegistry, PrivilegeChecker, PrivilegeReport
from models_registry.clients.registries.mlflow.databricks.client import UnityCatalogRegistry
from models_registry.clients.registries.mlflow.limits import describe_unsupported_address
from models_registry.clients.registries.mlflow.services import build_client
from models_registry.errors import InvalidRegistry
from models_registry.models import RegisteredModel, Registry
from models_registry.models.managed_service import (
    SERVICE_CREDENTIALS,
    ManagedService,
    identify_service,
)
from models_registry.models.registry_kind import RegistryKind


class Mlflow(RegistryKind):
    """An MLflow tracking server."""

    name = "mlflow"
    label = "MLflow"
    url_help = (
        "The tracking server, such as https://mlflow.example.com. Or paste a Databricks workspace's "
        "address or a SageMaker MLflow ARN; these two were tested only against a simulation."
    )
    credentials_help = "a token, user:password, or the credentials of a managed service"
    pattern_help = "Also import the models that match, including future ones: credit-*, fraud-*."
    has_webhooks = True
    has_workspaces = True
    has_managed_services = True
    lists_models = True

    def describe_unsupported(self, registry: Registry) -> str:
        if registry.service:
            return ""
        if identify_service(registry.tracking_url):
            return (
                "This registry reads Databricks' workspace registry, which Gatehouse does not "
                "support. To use Unity Catalog, add the workspace as a new registry."
            )
        return describe_unsupported_address(registry.tracking_url)

    def validate(self, registry: Registry) -> None:
        """A managed service needs credentials, and has no workspaces or webhooks."""
        if not registry.service:
            return
        label = ManagedService(registry.service).label
        if not registry.credentials:
            secret = SERVICE_CREDENTIALS[registry.service]
            raise InvalidRegistry.for_field("credentials", f"{label} needs a secret with {secret}.")
        for field, feature in (("workspace", "MLflow workspaces"), ("webhook_secret", "webhooks")):
            if getattr(registry, field):
                raise InvalidRegistry.for_field(
                    field, f"Gatehouse does not use {feature} with {label}. Leave this field empty."
                )

    def build_page_url(self, model: RegisteredModel, number: int | None = None) -> str:
        registry, name = model.registry, quote(model.name, safe="")
        if registry.service == ManagedService.SAGEMAKER:
            return ""  # its UI opens only with a presigned URL
        if registry.service == ManagedService.DATABRICKS:
            page = f"{registry.tracking_url}/explore/data/models/{name.replace('.', '/')}"
            return f"{page}/version/{number}" if number else page
        query = {"workspace": registry.workspace} if registry.workspace else {}
        if model.is_prompt:
            path = f"prompts/{name}"
            query |= {"promptVersion": str(number)} if number else {}
        else:
            path = f"models/{name}/versions/{number}" if number else f"models/{name}"
        return f"{registry.tracking_url}/#/{path}?{urlencode(query)}".removesuffix("?")

    def build_run_url(self, registry: Registry, experiment_id: str, run_id: str) -> str:
        path = f"experiments/{quote(experiment_id, safe='')}/runs/{quote(run_id, safe='')}"
        if registry.service == ManagedService.SAGEMAKER:
            return ""
        if registry.service == ManagedService.DATABRICKS:
            return f"{registry.tracking_url}/ml/{path}"
        query = f"?{urlencode({'workspace': registry.workspace})}" if registry.workspace else ""
        return f"{registry.tracking_url}/#/{path}{query}"

    def list_model_names(self, registry: Registry, secret: str) -> list[str]:
        names = build_client(registry, secret, is_interactive=True).list_names()
        return sorted(set(filter(None, names)), key=str.casefold)

    def check_privileges(self, registry: Registry, secret: str) -> PrivilegeReport:
        client = build_client(registry, secret, is_interactive=True)
        return (
            client.check_privileges() if isinstance(client, PrivilegeChecker) else PrivilegeReport()
        )

    def connect(self, registry: Registry, secret: str) -> ModelRegistry:
        """For an open source server, the client comes from the factory in MODEL_REGISTRY_CLIENT."""
        if registry.service:
            managed = build_client(registry, secret)
            managed.transport.check_retry_after()
            if isinstance(managed, UnityCatalogRegistry):
                managed.require_same_metastore()
            return managed
        factory = import_string(settings.MODEL_REGISTRY_CLIENT)
        options = {"workspace": registry.workspace} if registry.workspace else {}
        client: ModelRegistry = factory(registry.tracking_url, secret, **options)
        return client


KIND = Mlflow()
