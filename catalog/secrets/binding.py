"""The rules for binding a secret when a feature is configured to use it."""

from collections.abc import Sequence
from pathlib import Path

from django.conf import settings
from django.db import connection
from django.db.models import Q

from audit.recording.record import record
from audit.streaming.models import Destination
from catalog.errors import InvalidInput
from catalog.models import Project, User, get_system_user
from catalog.permissions import is_administrator
from catalog.secrets.audit_events import SecretEvent
from catalog.secrets.models import SecretBinding, SecretSource
from catalog.secrets.names import reject_token
from catalog.secrets.pasted import allow_host_if_pasted
from catalog.secrets.reference import SecretRef, find_secret_owner
from catalog.secrets.stored import find_stored_secret, open_stored_secret
from common.http.webhook_signing import SecretUnreadable

_HOW_TO_BIND = "An administrator can bind it on the Secrets page."


def filter_with_bound_secret(refs: Sequence[SecretRef]) -> set[SecretRef]:
    """Return the references that an active binding allows."""
    bindings = SecretBinding.objects.active().filter(name__in={ref.name for ref in refs})
    return {
        ref
        for ref in refs
        for row in bindings
        if (row.name, row.source, row.host) == (ref.name, ref.source, ref.host)
        and (row.all_projects or row.project_id == ref.project_id)
    }


def is_secret_bound(ref: SecretRef) -> bool:
    """Return whether an active binding allows this use."""
    return bool(filter_with_bound_secret([ref]))


def bind_secret(ref: SecretRef, *, field: str, by: User | None) -> None:
    """Check a reference that is being configured, and bind the secret if the rules allow it.

    Call this inside the action's transaction. An administrator's reference adds the binding it needs.
    Anyone else can bind a secret file only on its first use. A stored secret needs no binding.

    Args:
        ref: the reference; one without a name is ignored.
        field: the input field to report errors on.
        by: who configures it; None for a reference that was stored without a binding.

    Raises:
        InvalidInput: the name is a token, or the secret may not be used for this project or host.
    """
    if not ref.name or _check_stored_secret(ref, field=field) or is_secret_bound(ref):
        return
    reject_token(ref.name, field=field)
    lock_secret(ref.name)
    if is_secret_bound(ref):
        return
    history = list(SecretBinding.objects.filter(name=ref.name))
    owner = check_secret_owner(ref.name, ref.project_id, history, field=field)
    is_admin = by is not None and is_administrator(by)
    # Clusters are shared, so an administrator has to narrow their credentials explicitly.
    is_shared_cluster = ref.source == SecretSource.KUBERNETES and not history and owner is None
    if not is_admin and (problem := _find_problem(ref, history, owner)):
        raise InvalidInput.for_field(field, f"{problem} {_HOW_TO_BIND}")
    binding = SecretBinding(
        name=ref.name,
        source=ref.source,
        host=ref.host,
        project_id=None if is_shared_cluster else ref.project_id,
        all_projects=is_shared_cluster,
    )
    save_binding(binding, first_use=not history, by=by or get_system_user())


def lock_secret(name: str) -> None:
    """Serialize changes to one secret's bindings. An unused secret has no row to lock."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_advisory_xact_lock(hashtextextended(%s, 0))", [f"secret:{name}"])


def check_secret_owner(
    name: str, project_id: int | None, history: Sequence[SecretBinding], *, field: str
) -> Project | None:
    """Return the project that the file is named after, if any.

    Raises:
        InvalidInput: it is named after another project, and this project never had a binding.
    """
    owner = find_secret_owner(name)
    if owner is None or owner.pk == project_id:
        return owner
    if not any(row.all_projects or row.project_id == project_id for row in history):
        raise InvalidInput.for_field(
            field,
            f"The secret {name} is reserved for the project it is named after. Use a secret of your "
            "own project, or ask the operator to mount it under a different name.",
        )
    return owner


def save_binding(binding: SecretBinding, *, first_use: bool, by: User) -> None:
    """Store a new binding with its audit event."""
    binding.created_by = by
    binding.save(force_insert=True)
    record(
        SecretEvent.BOUND,
        subject=binding,
        by=by,
        source=str(binding.source),
        scope=binding.scope,
        destination=binding.destination,
        first_use=first_use,
    )


def _check_stored_secret(ref: SecretRef, *, field: str) -> bool:
    """Return whether the project stores the secret; raise ``InvalidInput`` if not for this use."""
    secret = find_stored_secret(ref)
    if secret is None or not secret.is_active:
        return False
    allow_host_if_pasted(secret, ref, field=field)
    try:
        open_stored_secret(secret, ref)
    except SecretUnreadable as error:
        raise InvalidInput.for_field(field, str(error)) from error
    return True


def _find_problem(ref: SecretRef, history: Sequence[SecretBinding], owner: Project | None) -> str:
    """Return why only an administrator can add this binding; empty if it is a first use."""
    # Names are compared across all directories, because several settings may point to the same one.
    own = [row for row in history if row.all_projects or row.project_id == ref.project_id]
    if (not own and history) or _is_used_for_streaming(ref.name):
        return f"The secret {ref.name} is not bound to this project."
    if any(row.revoked_at for row in own):
        return f"The secret {ref.name} has a revoked binding, so it cannot be bound automatically."
    is_exclusive = all(row.project_id == ref.project_id for row in history)
    is_own_file = owner is not None and owner.pk == ref.project_id
    hosts = {row.host for row in own if _is_same_directory(row.source, ref.source)}
    if not is_exclusive or (ref.host and hosts and ref.host not in hosts):
        allowed = ", ".join(sorted({row.destination for row in own if row.source == ref.source}))
        return (
            f"The secret {ref.name} is not bound to {ref.host or 'this kind of use'} "
            f"(it is bound to: {allowed or 'another feature'})."
        )
    if settings.SECRETS_FIRST_USE == "administrators" and not is_own_file:
        return f"The secret {ref.name} is not bound yet, and SECRETS_FIRST_USE is 'administrators'."
    return ""


def _is_same_directory(first: str, second: str) -> bool:
    paths = [getattr(settings, SecretSource(source).label) for source in (first, second)]
    return not all(paths) or Path(paths[0]).resolve() == Path(paths[1]).resolve()


def _is_used_for_streaming(name: str) -> bool:
    """Audit log destinations belong to no project, and by default share their directory."""
    fields = ("signing_secret", "authorization_secret", "ca_file", "certificate_file", "key_file")
    uses = Q(*[(field, name) for field in fields], _connector=Q.OR)
    return Destination.objects.filter(uses).exists()
