"""Update a model registry's settings."""

from typing import Final

from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import format_field_changes
from catalog.models import Environment, User, UserKind
from catalog.permissions import Permission, require_permission
from catalog.protection.destinations import DestinationCheck
from catalog.protection.review import reviewed_action
from catalog.secrets.binding import bind_secret
from common.governance import Safeguard, governed
from models_registry.actions.create_registry import (
    RegistrySpec,
    apply_registry_spec,
    require_supported_server,
    validate_registry,
)
from models_registry.audit_events import ModelEvent
from models_registry.clients.naming import matches_patterns
from models_registry.clients.secrets import get_registry_secret_refs
from models_registry.models import Registry, Sync
from models_registry.models.registry import REGISTRY_SETTINGS
from models_registry.sync.aliases import get_environment_alias
from models_registry.sync.queue import enqueue_registry_sync
from models_registry.sync.shared_aliases import cancel_alias_sharing
from models_registry.sync.status_tags import retry_status_tags

_COMPARED_FIELDS: Final = (*REGISTRY_SETTINGS, "service")


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("change_registry")
def change_registry(registry: Registry, spec: RegistrySpec, *, by: User) -> Registry:
    """Update the registry and queue a full sync. Does nothing if no field changed.

    Raises:
        NotPermitted: The user lacks ``manage_project``.
        InvalidRegistry, InvalidInput: A field is invalid.
        ApprovalRequired: the change could affect a protected environment.
    """
    project = lock_row(registry.project)
    registry = lock_row(registry)
    registry.project = project
    require_permission(Permission.MANAGE_PROJECT, by, project)
    before = {name: getattr(registry, name) for name in _COMPARED_FIELDS}
    old_refs = get_registry_secret_refs(registry)
    old_patterns = registry.model_patterns
    old_address = _get_address(registry)
    apply_registry_spec(registry, spec)
    if registry.tracking_url != before["tracking_url"]:
        require_supported_server(registry)
    validate_registry(registry)
    changed = {
        name: [old_value, getattr(registry, name)]
        for name, old_value in before.items()
        if old_value != getattr(registry, name)
    }
    if not changed:
        return registry
    for field, ref in get_registry_secret_refs(registry).items():
        if ref != old_refs[field]:
            bind_secret(ref, field=field, by=by)
    destinations = DestinationCheck(project.pk)
    registry.save(update_fields=[*_COMPARED_FIELDS, "metastore_id"])
    # The registry's model checks can block deployments, and an alias target deploys to it.
    is_moved = _get_address(registry) != old_address
    is_weakened = is_moved or ("is_active" in changed and not registry.is_active)
    # The launcher, as the system user, gives the demo's registry a new port at each start.
    needs_review = is_weakened and by.kind != UserKind.SYSTEM
    unfollowing = _find_unfollowing(registry, old_patterns)
    destinations.review(
        summary=f"Change the model registry {registry.name}",
        before=_select_reviewed(before),
        after=_select_reviewed({name: getattr(registry, name) for name in _COMPARED_FIELDS}),
        project=project,
        environments=project.environments.protected() if needs_review else unfollowing,
        by=by,
    )
    if "name_pattern" in changed:
        cancel_alias_sharing(project.pk)
        _mark_deselected(registry)
    # A running sync uses the old settings. Revoke its lease so that its results are discarded.
    Sync.objects.filter(registry=registry).update(
        pages={}, due_at=timezone.now(), lease_holder="", lease_until=None
    )
    retry_status_tags(registry)
    record(
        ModelEvent.REGISTRY_CHANGED,
        subject=registry,
        by=by,
        what=format_field_changes(
            {name: [_format_value(a), _format_value(b)] for name, (a, b) in changed.items()}
        ),
    )
    enqueue_registry_sync(registry.pk)
    return registry


def _select_reviewed(settings: dict[str, object]) -> dict[str, object]:
    """Leave out the unused fields that 0.6.0 lacks, so that its pending changes still match."""
    unused = {name for name in ("endpoint_url", "service") if not settings[name]}
    return {name: value for name, value in settings.items() if name not in unused}


def _get_address(registry: Registry) -> tuple[str, ...]:
    url, endpoint = registry.tracking_url, registry.endpoint_url
    return url, endpoint, registry.service, registry.effective_workspace


def _mark_deselected(registry: Registry) -> None:
    names = registry.models.values_list("name", flat=True)
    selected = [name for name in names if matches_patterns(name, registry.model_patterns)]
    registry.models.filter(name__in=selected, is_deselected=True).update(is_deselected=False)
    registry.models.exclude(name__in=selected).update(is_deselected=True)


def _find_unfollowing(registry: Registry, old_patterns: str) -> list[Environment]:
    """Return the protected environments that would leave a model's alias for other projects to move."""
    dropped = [
        model
        for model in registry.models.filter(gone_at=None)
        if matches_patterns(model.name, old_patterns)
        and not matches_patterns(model.name, registry.model_patterns)
    ]
    if not (dropped and registry.product.has_aliases):
        return []
    in_use = registry.project.environments.protected().filter(states__isnull=False).distinct()
    return [row for row in in_use if get_environment_alias(row)]


def _format_value(value: object) -> object:
    return ("yes" if value else "no") if isinstance(value, bool) else value
