"""Build the client for the service that an MLflow registry is on."""

from dataclasses import replace
from typing import Final

from django.conf import settings

from models_registry.clients.registries.mlflow.authentication import Authentication
from models_registry.clients.registries.mlflow.client import MlflowRegistry
from models_registry.clients.registries.mlflow.databricks.authentication import (
    DatabricksAuthentication,
)
from models_registry.clients.registries.mlflow.databricks.client import UnityCatalogRegistry
from models_registry.clients.registries.mlflow.transport import Transport
from models_registry.models import Registry
from models_registry.models.managed_service import ManagedService, parse_server_arn

_MAX_PAUSES: Final = 5
"""A managed service limits the requests per second, which one sync can exceed."""
_INTERACTIVE_TIMEOUT_SECONDS: Final = 8.0


def build_client(
    registry: Registry, secret: str, *, is_interactive: bool = False
) -> MlflowRegistry | UnityCatalogRegistry:
    """Return a client without sending a request.

    Args:
        is_interactive: A user is waiting, so requests fail early.
    """
    url = registry.server_url
    transport = Transport(url, Authentication(secret), settings.MLFLOW_CA_FILE, registry.workspace)
    if is_interactive:
        transport = replace(transport, timeout=_INTERACTIVE_TIMEOUT_SECONDS, max_pauses=1)
    elif registry.service:
        transport = replace(transport, max_pauses=_MAX_PAUSES)
    if registry.service == ManagedService.DATABRICKS:
        authentication = DatabricksAuthentication(url, secret)
        return UnityCatalogRegistry(registry, replace(transport, authentication=authentication))
    if server := parse_server_arn(registry.tracking_url):
        from models_registry.clients.registries.mlflow.sagemaker import client  # noqa: PLC0415 -- slow to load

        return client.SageMakerMlflowRegistry(registry, server, secret, transport)
    return MlflowRegistry(transport)
