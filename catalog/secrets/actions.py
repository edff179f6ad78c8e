"""Project administrators manage stored secrets, and administrators the bindings of secret files."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import datetime
from typing import Any, Final

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.access.account_authority import require_superuser
from catalog.db.locking import lock_row
from catalog.errors import AlreadyExists, InvalidInput, InvalidState, NotFound
from catalog.models import ConfigChange, Project, User, get_system_user
from catalog.permissions import Permission, require_permission
from catalog.protection.destinations import DestinationCheck
from catalog.protection.review import reviewed_action
from catalog.secrets.audit_events import SecretEvent
from catalog.secrets.binding import check_secret_owner, lock_secret, save_binding
from catalog.secrets.encryption import decrypt_secret
from catalog.secrets.expiry import check_expiry
from catalog.secrets.exposed.masking import exposed_names
from catalog.secrets.models import SecretBinding, SecretSource, StoredSecret
from catalog.secrets.names import reject_token
from catalog.secrets.stored import HOST_HELP, HOST_PATTERN, clean_hosts, encrypt_value, save_value
from catalog.secrets.uses import find_secret_uses
from common.governance import Exemption, Safeguard, governed
from common.http.webhook_signing import SECRET_NAME_PATTERN, SecretUnreadable
from common.secret_names import mask_name

MANAGE_BINDINGS_ACTION: Final = "manage secret bindings"


def set_secret(
    project: Project,
    *,
    name: str,
    value: str,
    hosts: Sequence[str] | None = None,
    expires_at: datetime | None = None,
    replace: bool = True,
    by: User,
) -> tuple[StoredSecret, bool]:
    """Add or rotate a stored secret, and return it with whether it was added.

    Hosts change only together with the value, so nobody can redirect a secret that they do not know.

    Args:
        hosts: where the value may be sent. None keeps the hosts of an existing secret.
        expires_at: when the value expires, if it does not state that itself.
        replace: whether an existing secret may be rotated.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: a field is invalid.
        AlreadyExists: the secret exists and ``replace`` is false.
        ApprovalRequired: a protected environment relies on the name, so the change was saved as a proposal.
    """
    require_permission(Permission.MANAGE_PROJECT, by, project)
    check_expiry(expires_at)
    # A proposal stores the arguments of the reviewed action, so it must only see the ciphertext.
    ciphertext = encrypt_value(project, name, value)
    expiry = {"expires_at": expires_at} if expires_at else {}  # 0.6.0 may apply the proposal
    return _set_encrypted_secret(project, name, ciphertext, hosts, replace=replace, **expiry, by=by)


@reviewed_action("set_secret")
def _set_encrypted_secret(
    project: Project,
    name: str,
    ciphertext: str,
    hosts: Sequence[str] | None,
    *,
    replace: bool,
    expires_at: datetime | None = None,
    by: User,
) -> tuple[StoredSecret, bool]:
    project = lock_row(project)
    require_permission(Permission.MANAGE_PROJECT, by, project)
    secret = _lock_stored_secret(project, name)
    is_new = not secret.is_active
    if not is_new and not replace:
        message = f"The secret {name} already exists. Rotate it, or choose another name."
        raise AlreadyExists(message, fields={"name": [message]})
    allowed = secret.hosts if hosts is None else clean_hosts(hosts)
    try:
        # PRIVACY_KEY may have been rotated while the proposal was pending.
        value = decrypt_secret(ciphertext, context=secret.encryption_context)
    except SecretUnreadable as error:
        raise InvalidInput.for_field("value", str(error)) from error
    if expires_at is None and secret.expires_at and _has_value(secret, value):
        expires_at = secret.expires_at
    with _review(secret, "Add" if is_new else "Rotate", by=by):
        save_value(
            secret, encrypt_value(project, name, value), allowed, expires_at=expires_at, by=by
        )
    return secret, is_new


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("delete_secret")
def delete_secret(project: Project, name: str, *, by: User) -> None:
    """Delete a stored secret's value. References to it fail from their next use.

    Raises:
        NotPermitted: without ``manage_project``.
        NotFound: there is no such secret.
        ApprovalRequired: a protected environment relies on it, so the change was saved as a proposal.
    """
    project = lock_row(project)
    require_permission(Permission.MANAGE_PROJECT, by, project)
    secret = _lock_stored_secret(project, name)
    if not secret.is_active:
        raise NotFound(f"The project {project.slug} has no secret {mask_name(name)!r:.120}.")
    with _review(secret, "Delete", by=by):
        _delete_value(secret, by=by)


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def delete_unused_pasted_secrets(project: Project) -> None:
    """Delete the pasted secrets that neither an integration nor a pending proposal refers to."""
    pasted = StoredSecret.objects.active().filter(project=project, is_pasted=True)
    secrets = list(pasted.select_for_update(skip_locked=True))
    # Proposals are read first, so that one that is applied in between shows as a use.
    proposed = str(list(ConfigChange.objects.pending().values_list("arguments", flat=True)))
    uses = find_secret_uses(project, include_retired=True)
    for secret in secrets:
        if not uses[secret.name] and secret.name not in proposed:
            _delete_value(secret, by=get_system_user())


def _has_value(secret: StoredSecret, value: str) -> bool:
    with suppress(SecretUnreadable):
        return decrypt_secret(secret.ciphertext, context=secret.encryption_context) == value
    return False


def _delete_value(secret: StoredSecret, *, by: User) -> None:
    secret.ciphertext, secret.hosts, secret.is_pasted, secret.updated_by = "", [], False, by
    secret.expires_at = None
    secret.save()
    record(SecretEvent.DELETED, subject=secret, by=by)


def _lock_stored_secret(project: Project, name: str) -> StoredSecret:
    rows = StoredSecret.objects.select_for_update().filter(project=project)
    secret = rows.filter(name__in=exposed_names.unmask(name)).first() or StoredSecret(name=name)
    secret.project = project
    return secret


def _describe(secret: StoredSecret) -> dict[str, Any]:
    if not secret.is_active:
        return {}
    hosts = ", ".join(secret.hosts) or "none"
    return {"value": f"hidden (version {secret.version})", "hosts": hosts}


@contextmanager
def _review(secret: StoredSecret, verb: str, *, by: User) -> Iterator[None]:
    """Uses are matched by name, so adding a secret that replaces a file is reviewed too."""
    uses = find_secret_uses(secret.project)[secret.name]
    used_by = {"used by": ", ".join(sorted({use.title for use in uses}))}
    before, destinations = _describe(secret), DestinationCheck(secret.project_id)
    yield
    destinations.review(
        summary=f"{verb} the secret {secret} of {secret.project.slug}",
        before=before | used_by,
        after=_describe(secret) | used_by,
        project=secret.project,
        environments=[row for use in uses for row in use.environments if row.protected],
        by=by,
    )


@governed(Exemption.ADMINISTRATION)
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


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def revoke_secret_binding(pk: int, *, by: User) -> SecretBinding:
    """Revoke a binding. References that depend on it fail from their next use.

    Raises:
        NotPermitted: ``by`` is not an administrator.
        NotFound: there is no such binding.
        InvalidState: it is already revoked.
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
    reject_token(binding.name, field="name")
    if not SECRET_NAME_PATTERN.fullmatch(binding.name):
        raise InvalidInput.for_field("name", "Enter the secret's file name, not its value or path.")
    if binding.source not in SecretSource.values:
        raise InvalidInput.for_field("source", f"Use one of {', '.join(SecretSource.values)}.")
    if binding.project and binding.all_projects:
        raise InvalidInput.for_field("project", "Choose either one project or all projects.")
    if binding.host and not HOST_PATTERN.fullmatch(binding.host):
        raise InvalidInput.for_field("host", HOST_HELP)
