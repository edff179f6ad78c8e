"""Administrators add and revoke secret bindings."""

import re
from typing import Final

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.access.account_authority import require_superuser
from catalog.errors import AlreadyExists, InvalidInput, InvalidState, NotFound
from catalog.models import Project, User
from catalog.secrets.audit_events import SecretEvent
from catalog.secrets.binding import check_secret_owner, lock_secret, save_binding
from catalog.secrets.models import SecretBinding, SecretSource
from common.http.webhook_signing import SECRET_NAME_PATTERN

MANAGE_BINDINGS_ACTION: Final = "manage secret bindings"
_HOST_PATTERN: Final = re.compile(r"[\w.-]{1,253}|[0-9a-f]*:[0-9a-f]*:[0-9a-f:.]{0,40}")


@transaction.atomic(durable=True)
def create_secret_binding(
    *,
    name: str,
    source: str,
    project: Project | None = None,
    all_projects: bool = False,
    host: str = "",
    by: User,
) -> SecretBinding:
    """Allow a project, all projects, or organization-wide subscriptions to use a secret for a host.

    Raises:
        NotPermitted: ``by`` is not an administrator.
        InvalidInput: a field is invalid, or the file is named after another project.
        AlreadyExists: the same binding is active.
    """
    require_superuser(by, MANAGE_BINDINGS_ACTION)
    binding = SecretBinding(
        name=name,
        source=source,
        project=project,
        all_projects=all_projects,
        host=host.strip().lower(),
    )
    _validate(binding)
    lock_secret(name)
    history = SecretBinding.objects.filter(name=name)
    check_secret_owner(name, binding.project_id, list(history), field="name")
    scope = {"project": project, "all_projects": all_projects}
    if history.active().filter(source=source, host=binding.host, **scope).exists():
        raise AlreadyExists(f"The binding of {binding} already exists.")
    save_binding(binding, first_use=False, by=by)
    return binding


@transaction.atomic(durable=True)
def revoke_secret_binding(pk: int, *, by: User) -> SecretBinding:
    """Revoke a binding. References that depend on it fail from their next use.

    Raises:
        NotPermitted: ``by`` is not an administrator.
        NotFound: there is no such binding.
        WrongMoment: it is already revoked.
    """
    require_superuser(by, MANAGE_BINDINGS_ACTION)
    binding = SecretBinding.objects.select_for_update().filter(pk=pk).first()
    if binding is None:
        raise NotFound(f"There is no secret binding {pk}.")
    if binding.revoked_at:
        raise InvalidState(f"The binding of {binding} is already revoked.")
    binding.revoked_at = timezone.now()
    binding.save(update_fields=["revoked_at"])
    record(
        SecretEvent.BINDING_REVOKED,
        subject=binding,
        by=by,
        source=str(binding.source),
        scope=binding.scope,
        destination=binding.destination,
    )
    return binding


def _validate(binding: SecretBinding) -> None:
    if not SECRET_NAME_PATTERN.fullmatch(binding.name):
        raise InvalidInput.for_field("name", "Enter the secret's file name, not its value or path.")
    if binding.source not in SecretSource.values:
        raise InvalidInput.for_field("source", f"Use one of {', '.join(SecretSource.values)}.")
    if binding.project and binding.all_projects:
        raise InvalidInput.for_field("project", "Choose either one project or all projects.")
    if binding.host and not _HOST_PATTERN.fullmatch(binding.host):
        raise InvalidInput.for_field(
            "host", "Enter a host name without scheme, port or path, such as api.github.com."
        )
