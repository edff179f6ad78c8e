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
from models_registry.models.managed_service import (
    ManagedService,
    identify_service,
    remove_workspace_page,
)
from models_registry.models.registry_kind import DEFAULT_KIND, get_registry_kinds
from models_registry.sync.queue import enqueue_registry_sync
from models_registry.sync.shared_aliases import cancel_alias_sharing

MAX_PATTERNS = 50
_QUOTES = ('"', "'", "`", "\u2018", "\u201c")


@storable("RegistrySpec")
@dataclass(frozen=True, kw_only=True)
class RegistrySpec:
    """Settings of a model registry.

    Attributes:
        tracking_url: URL of the registry, or the ARN of a SageMaker MLflow server.
        endpoint_url: Where to reach a managed service, if not at its public address.
        workspace: The MLflow workspace, if the server has workspaces.
        name_pattern: Comma-separated glob patterns that select the project's models.
        credentials: Name of the file with a token or ``user:password``. Must be the project slug or
            start with the slug and a dot.
        webhook_secret: Name of the file with the webhook secret. The same naming rule applies.
    """

    tracking_url: str
    endpoint_url: str = ""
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
        host=check_url(registry.server_url),
        workspace=registry.workspace,
        pattern=registry.name_pattern,
        credentials=registry.credentials,
        webhooks=bool(registry.webhook_secret),
    )
    enqueue_registry_sync(registry.pk)
    return registry


def apply_registry_spec(registry: Registry, spec: RegistrySpec) -> None:
    """Copy the settings to the registry without saving it."""
    _apply_address(registry, spec.tracking_url.rstrip("/"), spec.endpoint_url.rstrip("/"))
    registry.name_pattern = ", ".join(split_patterns(spec.name_pattern)) or spec.name_pattern
    registry.workspace = spec.workspace
    registry.credentials = spec.credentials
    registry.webhook_secret = spec.webhook_secret
    registry.is_active = spec.is_active


def _apply_address(registry: Registry, address: str, endpoint_url: str) -> None:
    """0.6.0 read a Databricks URL as an open source server. Models that it imported stay there."""
    before = (registry.tracking_url, registry.endpoint_url)
    is_same_server = bool(registry.pk) and address == registry.tracking_url
    keeps_service = is_same_server and not registry.service and registry.models.exists()
    if registry.product.has_managed_services and not keeps_service:
        registry.service = identify_service(address)
        address = remove_workspace_page(address)
    registry.tracking_url, registry.endpoint_url = address, endpoint_url
    if before != (address, endpoint_url):
        registry.metastore_id = ""


def require_supported_server(registry: Registry) -> None:
    """Name the service behind a URI that is not a URL. URLs stay valid, and the sync names their service."""
    message = registry.product.describe_unsupported(registry)
    if message and not registry.tracking_url.lower().startswith(("http://", "https://")):
        raise InvalidRegistry.for_field("tracking_url", message)


def validate_registry(registry: Registry, *extra_fields: str) -> None:
    """Validate the registry's fields.

    Raises:
        InvalidRegistry, InvalidInput: A field is invalid.
    """
    validate_address(registry)
    check_fields(
        registry, *extra_fields, "workspace", "name_pattern", "credentials", "webhook_secret"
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


def validate_address(registry: Registry) -> None:
    """Validate the URLs without a DNS lookup. Workers check the resolved address on every call."""
    if registry.service != ManagedService.SAGEMAKER:
        _validate_url(registry, "tracking_url")
    if not registry.endpoint_url:
        return
    if not registry.service:
        raise InvalidRegistry.for_field(
            "endpoint_url",
            "Only Databricks and SageMaker MLflow have a custom endpoint. Leave this field empty.",
        )
    _validate_url(registry, "endpoint_url")


def _validate_url(registry: Registry, field: str) -> None:
    url = getattr(registry, field)
    if url.startswith(_QUOTES):
        raise InvalidRegistry.for_field(field, "Enter the URL without quotes.")
    try:
        host = check_url(url)
        reject_metadata_ip(host)
    except OutboundRequestBlocked as error:
        raise InvalidRegistry.for_field(field, error.message) from error
    if urlsplit(url).query:
        raise InvalidRegistry.for_field(field, "Enter the URL without a query string.")
    check_fields(registry, field)


def _check_secret(registry: Registry, field: str) -> None:
    name, project = getattr(registry, field), registry.project
    if name and not is_own_secret(project, name):
        raise InvalidRegistry.for_field(field, describe_own_secrets(project))
