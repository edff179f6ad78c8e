"""Add an MLflow registry to a project."""

import ipaddress
from dataclasses import dataclass
from urllib.parse import urlsplit

from django.db import transaction

from audit.outgoing import OutgoingRefused, check_url, refuse_metadata
from audit.record import record
from catalog.locking import locked
from catalog.models import Project, User
from catalog.permissions import Permission, require
from catalog.secrets.binding import bind_secret
from catalog.validation import check_fields, refusing_duplicates
from models_registry.audit_events import ModelEvent
from models_registry.clients.secrets import registry_refs
from models_registry.errors import RegistryUnfit
from models_registry.models import Registry, Sync
from models_registry.naming import patterns_of
from models_registry.queue import nudge_sync

MOST_PATTERNS = 50


@dataclass(frozen=True, kw_only=True)
class RegistrySpec:
    """Settings of a model registry.

    Attributes:
        tracking_url: URL of the tracking server.
        name_pattern: Comma-separated glob patterns that select the project's models.
        credentials: Name of the file with a token or ``user:password``. Must be the project slug or
            start with the slug and a dot.
        webhook_secret: Name of the file with the webhook secret. The same naming rule applies.
    """

    tracking_url: str
    name_pattern: str = "*"
    credentials: str = ""
    webhook_secret: str = ""
    is_active: bool = True


@transaction.atomic(durable=True)
def create_registry(project: Project, name: str, spec: RegistrySpec, *, by: User) -> Registry:
    """Add a registry to the project and queue its first sync.

    Raises:
        NotPermitted: The user lacks ``manage_project``.
        InvalidRegistry, InvalidInput: A field is invalid.
        AlreadyExists: The project already has a registry with this name.
    """
    project = locked(project)
    require(Permission.MANAGE_PROJECT, by, project)
    registry = Registry(project=project, name=name, created_by=by)
    fill(registry, spec)
    check(registry, "name")
    for field, ref in registry_refs(registry).items():
        bind_secret(ref, field=field, by=by)
    with refusing_duplicates("name", f"This project already has a registry named {name!r}."):
        registry.save(force_insert=True)
    Sync.objects.create(registry=registry)
    record(
        ModelEvent.REGISTRY_CREATED,
        subject=registry,
        by=by,
        host=check_url(registry.tracking_url),
        pattern=registry.name_pattern,
        credentials=registry.credentials,
        webhooks=bool(registry.webhook_secret),
    )
    nudge_sync(registry.pk)
    return registry


def fill(registry: Registry, spec: RegistrySpec) -> None:
    """Copy the settings to the registry without saving it."""
    registry.tracking_url = spec.tracking_url.rstrip("/")
    registry.name_pattern = ", ".join(patterns_of(spec.name_pattern)) or spec.name_pattern
    registry.credentials = spec.credentials
    registry.webhook_secret = spec.webhook_secret
    registry.is_active = spec.is_active


def check(registry: Registry, *extra_fields: str) -> None:
    """Validate the registry's fields.

    Raises:
        InvalidRegistry, InvalidInput: A field is invalid.
    """
    _check_address(registry.tracking_url)
    check_fields(
        registry, *extra_fields, "tracking_url", "name_pattern", "credentials", "webhook_secret"
    )
    if not 1 <= len(patterns_of(registry.name_pattern)) <= MOST_PATTERNS:
        raise RegistryUnfit.of(
            "name_pattern",
            f"Enter 1 to {MOST_PATTERNS} comma-separated patterns, or '*' for all models.",
        )
    for field in ("credentials", "webhook_secret"):
        _check_secret(registry, field)


def _check_address(url: str) -> None:
    """Validate the URL without a DNS lookup. Workers check the resolved address on every call."""
    try:
        host = check_url(url)
        refuse_literal(host)
    except OutgoingRefused as error:
        raise RegistryUnfit.of("tracking_url", error.sentence) from error
    if urlsplit(url).query:
        raise RegistryUnfit.of("tracking_url", "Enter the URL without a query string.")


def refuse_literal(host: str) -> None:
    """Raise ``OutgoingRefused`` if the host is the IP address of a cloud metadata service."""
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return
    refuse_metadata(host, [host])


def _check_secret(registry: Registry, field: str) -> None:
    name, slug = getattr(registry, field), registry.project.slug
    if name and name != slug and not name.startswith(f"{slug}."):
        raise RegistryUnfit.of(
            field,
            f"The secret file name must be {slug!r} or start with '{slug}.'. This prevents "
            "projects from using each other's secrets.",
        )
