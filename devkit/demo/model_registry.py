"""Connect the demo to the local MLflow server: registry, webhook and user identities."""

from typing import Final

import httpx

from catalog.actions.add_identity import add_identity
from catalog.errors import AlreadyExists
from catalog.models import IdentityKind, Project, User, get_system_user
from models_registry.actions.change_registry import change_registry
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.models import Registry
from models_registry.sync.webhooks import build_webhook_url

PROJECT_SLUG: Final = "credit-scoring"
WEBHOOK_SECRET_NAME: Final = f"{PROJECT_SLUG}.webhook"
MLFLOW_USERNAMES: Final = {"mei": "meit", "lena": "lvogt"}
"""MLflow usernames by Gatehouse username."""
_WEBHOOKS_PATH: Final = "/api/2.0/mlflow/webhooks"
_EVENTS: Final = (
    ("REGISTERED_MODEL", "CREATED"),
    ("MODEL_VERSION", "CREATED"),
    ("MODEL_VERSION_TAG", "SET"),
    ("MODEL_VERSION_TAG", "DELETED"),
    ("MODEL_VERSION_ALIAS", "CREATED"),
    ("MODEL_VERSION_ALIAS", "DELETED"),
)


def connect_mlflow(tracking_url: str, portal_url: str, secret: str) -> Registry | None:
    """Connect the credit scoring project to the MLflow server. This is idempotent.

    Returns:
        The registry, or None if the project does not exist.
    """
    project = Project.objects.filter(slug=PROJECT_SLUG).first()
    if project is None:
        return None
    _add_mlflow_identities()
    spec = RegistrySpec(
        tracking_url=tracking_url, name_pattern="credit-*", webhook_secret=WEBHOOK_SECRET_NAME
    )
    registry = Registry.objects.filter(project=project, name="mlflow").first()
    if registry is None:
        registry = create_registry(project, "mlflow", spec, by=get_system_user())
    else:
        change_registry(registry, spec, by=get_system_user())
    _recreate_webhook(tracking_url, build_webhook_url(registry, portal_url), secret)
    return registry


def _add_mlflow_identities() -> None:
    for username, name in MLFLOW_USERNAMES.items():
        account = User.objects.filter(username=username).first()
        if account is None or account.identities.filter(kind=IdentityKind.MLFLOW).exists():
            continue
        try:
            add_identity(account, kind=IdentityKind.MLFLOW, value=name, by=get_system_user())
        except AlreadyExists:
            continue  # another user has this identity; skip it


def _recreate_webhook(tracking_url: str, url: str, secret: str) -> None:
    """Recreate the webhook, because the Gatehouse port may have changed and MLflow hides secrets."""
    with httpx.Client(base_url=tracking_url, trust_env=False, timeout=30) as mlflow:
        for webhook in mlflow.get(_WEBHOOKS_PATH).raise_for_status().json().get("webhooks", []):
            if webhook.get("name") == "gatehouse":
                mlflow.delete(f"{_WEBHOOKS_PATH}/{webhook['webhook_id']}")
        body = {
            "name": "gatehouse",
            "url": url,
            "secret": secret,
            "events": [{"entity": entity, "action": action} for entity, action in _EVENTS],
        }
        mlflow.post(_WEBHOOKS_PATH, json=body).raise_for_status()
