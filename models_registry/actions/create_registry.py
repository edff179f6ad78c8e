"""Add a model registry to a project."""

from dataclasses import dataclass
from urllib.parse import urlsplit

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields, reject_duplicates
from catalog.models import Project, User
from catalog.permissions import Permission, require_permission
from catalog.protection.arguments import storable
from catalog.protection.destinations import DestinationCheck
from catalog.protection.review import reviewed_action
from catalog.secrets.binding import bind_secret
from catalog.secrets.stored import describe_own_secrets, is_own_secret
from common.governance import Safeguard, governed
from common.http.guard import (
    OutboundRequestBlocked,
    check_url,
    reject_metadata_ip,
)
from models_registry.audit_events import ModelEvent
from models_registry.clients.naming import split_patterns
from models_registry.clients.secrets import get_registry_secret_refs
from models_registry.errors import InvalidRegistry
from models_registry.models import Registry, Sync
from models_registry.models.registry_kind import DEFAULT_KIND, get_registry_kinds
from models_registry.sync.queue import enqueue_registry_sync
from models_registry.sync.shared_aliases import cancel_alias_sharing

MAX_PATTERNS = 50


@storable("RegistrySpec")
@dataclass(frozen=True, kw_only=True)
class RegistrySpec:
    """Settings of a model registry.

    Attributes:
        tracking_url: URL of the registry.
        workspace: The MLflow workspace, if the server has workspaces.
        name_pattern: Comma-separated glob patterns that select the project's models.
        credentials: Name of the file with a token or ``user:password``. Must be the project slug or
            start with the slug and a dot.
        webhook_secret: Name of the file with the webhook secret. The same naming rule applies.
    """

    tracking_url: str
    workspace: str = ""
    name_pattern: str = "*"
    credentials: str = ""
    webhook_secret: str = ""
    is_active: bool = True


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("create_registry")
def create_registry(
    project: Project, name: str, spec: RegistrySpec, *, kind: str = DEFAULT_KIND, by: User
) -> Registry:
    """Add a registry to the project and queue its first sync.

    Raises:
        NotPermitted: The user lacks ``manage_project``.
        InvalidRegistry, InvalidInput: A field is invalid.
        AlreadyExists: The project already has a registry with this name.
        ApprovalRequired: the project could move the alias of a protected environment there.
    """
    project = lock_row(project)
    require_permission(Permission.MANAGE_PROJECT, by, project)
    if kind not in get_registry_kinds():
        raise InvalidRegistry.for_field(
            "kind",
            f"Unknown registry kind {kind!r}. Use one of: {', '.join(get_registry_kinds())}.",
        )
    registry = Registry(project=project, name=name, kind=kind, created_by=by)
    apply_registry_spec(registry, spec)
    require_supported_server(registry)
    validate_registry(registry, "name")
    for field, ref in get_registry_secret_refs(registry).items():
        bind_secret(ref, field=field, by=by)
    destinations = DestinationCheck(project.pk)
    with reject_duplicates("name", f"This project already has a registry named {name!r}."):
        registry.save(force_insert=True)
    destinations.review(
        summary=f"Add the model registry {name}",
        before={},
        after=vars(spec),
        project=project,
        by=by,
    )
    cancel_alias_sharing(project.pk)
    Sync.objects.create(registry=registry)
    record(
        ModelEvent.REGISTRY_CREATED,
        subject=registry,
        by=by,
        host=check_url(registry.tracking_url),
        workspace=registry.workspace,
        pattern=registry.name_pattern,
        credentials=registry.credentials,
        webhooks=bool(registry.webhook_secret),
    )
    enqueue_registry_sync(registry.pk)
    return registry


def apply_registry_spec(registry: Registry, spec: RegistrySpec) -> None:
    """Copy the settings to the registry without saving it."""
    registry.tracking_url = spec.tracking_url.rstrip("/")
    registry.name_pattern = ", ".join(split_patterns(spec.name_pattern)) or spec.name_pattern
    registry.workspace = spec.workspace
    registry.credentials = spec.credentials
    registry.webhook_secret = spec.webhook_secret
    registry.is_active = spec.is_active


def require_supported_server(registry: Registry) -> None:
    """Name the service behind a URI that is not a URL. URLs stay valid, and the sync names their service."""
    message = registry.product.describe_unsupported(registry.tracking_url)
    if message and not registry.tracking_url.lower().startswith(("http://", "https://")):
        raise InvalidRegistry.for_field("tracking_url", message)


def validate_registry(registry: Registry, *extra_fields: str) -> None:
    """Validate the registry's fields.

    Raises:
        InvalidRegistry, InvalidInput: A field is invalid.
    """
    validate_url(registry.tracking_url)
    check_fields(
        registry,
        *extra_fields,
        "tracking_url",
        "workspace",
        "name_pattern",
        "credentials",
        "webhook_secret",
    )
    if not 1 <= len(split_patterns(registry.name_pattern)) <= MAX_PATTERNS:
        raise InvalidRegistry.for_field(
            "name_pattern",
            f"Enter 1 to {MAX_PATTERNS} comma-separated patterns, or '*' for all models.",
        )
    for field in ("credentials", "webhook_secret"):
        _check_secret(registry, field)
    _validate_for_product(registry)


def _validate_for_product(registry: Registry) -> None:
    product = registry.product
    product.validate(registry)
    if product.needs_credentials and not registry.credentials:
        raise InvalidRegistry.for_field(
            "credentials",
            f"{product.label} needs credentials. Name a secret with {product.credentials_help}.",
        )
    if registry.workspace and not product.has_workspaces:
        raise InvalidRegistry.for_field(
            "workspace", f"A {product.label} registry has no workspace. Leave this field empty."
        )
    if registry.webhook_secret and not product.has_webhooks:
        raise InvalidRegistry.for_field(
            "webhook_secret",
            f"Gatehouse does not receive webhooks from {product.label}. Leave this field empty.",
        )


def validate_url(url: str) -> None:
    """Validate the URL without a DNS lookup. Workers check the resolved address on every call."""
    try:
        host = check_url(url)
        reject_metadata_ip(host)
    except OutboundRequestBlocked as error:
        raise InvalidRegistry.for_field("tracking_url", error.message) from error
    if urlsplit(url).query:
        raise InvalidRegistry.for_field("tracking_url", "Enter the URL without a query string.")


def _check_secret(registry: Registry, field: str) -> None:
    name, project = getattr(registry, field), registry.project
    if name and not is_own_secret(project, name):
        raise InvalidRegistry.for_field(field, describe_own_secrets(project))
