"""Connect to a registry of any kind."""

from models_registry.clients.base import ModelRegistry
from models_registry.clients.secrets import load_registry_secret
from models_registry.models import Registry


def connect(registry: Registry) -> ModelRegistry:
    """Return a client for the registry.

    Raises:
        RegistryRejected: The secret cannot be read, the server has no workspaces, or it
            has another metastore than before.
        RegistryUnavailable: The server did not respond to these checks.
    """
    secret = load_registry_secret(registry, "credentials")
    client: ModelRegistry = registry.product.connect(registry, secret)
    return client
