"""The secrets that registries and retraining triggers use."""

from catalog.secrets.binding import is_secret_bound
from catalog.secrets.models import SecretSource
from catalog.secrets.reference import SecretRef
from catalog.secrets.store import read_secret
from catalog.secrets.stored import find_stored_secret
from common.http.webhook_signing import SecretUnreadable
from models_registry.clients.base import RegistryRejected
from models_registry.models import Registry, RetrainingTrigger, TriggerKind


def get_registry_secret_refs(registry: Registry) -> dict[str, SecretRef]:
    """Return a registry's secrets by field name."""
    source, project_id = SecretSource.MLFLOW, registry.project_id
    return {
        "credentials": SecretRef(source, registry.credentials, project_id, registry.server_url),
        "webhook_secret": SecretRef(source, registry.webhook_secret, project_id),
    }


def get_trigger_secret_ref(trigger: RetrainingTrigger) -> SecretRef:
    """Return a trigger's secret. A webhook only signs with it; the other kinds send it."""
    url = "" if trigger.kind == TriggerKind.WEBHOOK else trigger.address
    return SecretRef(
        SecretSource.RETRAINING, trigger.secret, trigger.project_id, url, signs_for=trigger.address
    )


def load_registry_secret(registry: Registry, field: str) -> str:
    """Return the value of the secret named in a field, or an empty string if the field is blank.

    Raises:
        RegistryRejected: The secret is missing or not bound to this project and host.
    """
    ref = get_registry_secret_refs(registry)[field]
    try:
        return read_secret(ref) if ref.name else ""
    except SecretUnreadable as error:
        raise RegistryRejected(str(error)) from error


def load_bound_credentials(registry: Registry) -> str:
    """Return an unsaved registry's credentials, without binding a file to a URL that is still being typed.

    Raises:
        RegistryRejected: The secret is missing or not bound to this project and host.
    """
    ref = get_registry_secret_refs(registry)["credentials"]
    if ref.name and not (find_stored_secret(ref) or is_secret_bound(ref)):
        raise RegistryRejected("A secret file can be read only after the registry is saved.")
    return load_registry_secret(registry, "credentials")
