"""Add an OCI registry to a project, or change its credentials."""

from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.artifacts.registries import (
    find_registry,
    get_registries,
    get_secret_ref,
    is_aws_key,
    normalize_registry_url,
)
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields, check_text
from catalog.errors import InvalidInput
from catalog.models import OciRegistry, Project, User
from catalog.permissions import Permission, require_permission
from catalog.protection.review import require_second_approver, reviewed_action
from catalog.secrets.binding import bind_secret
from catalog.secrets.store import read_secret
from catalog.secrets.stored import find_stored_secret
from common.governance import Safeguard, governed
from common.http.guard import OutboundRequestBlocked, check_url
from common.oci.cloud_hosts import get_ecr_api_url
from common.oci.references import HOST_PATTERN
from releases.changes.reevaluation import mark_for_evaluation


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("set_oci_registry")
def set_oci_registry(
    project: Project, *, url: str, username: str = "", secret: str = "", by: User
) -> tuple[OciRegistry, bool]:
    """Return the project's registry for this host, and whether it was added.

    Args:
        url: the host, with an optional scheme and port.
        secret: the name of a project secret with the password or token.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: a field is invalid, or the secret may not be sent to the host.
        ApprovalRequired: the URL changes, and the project has a protected environment.
    """
    project = lock_row(project)
    require_permission(Permission.MANAGE_PROJECT, by, project)
    wanted = OciRegistry(project=project, url=_clean_url(url), username=username, secret=secret)
    check_fields(wanted, "url", "username", "secret")
    _check_credentials(wanted, by)
    existing = find_registry(get_registries(project.pk), wanted.host)
    if existing:
        _review_url(existing, wanted)
        wanted.pk, wanted.created_at = existing.pk, existing.created_at
        existing.checks.update(valid_until=timezone.now())
    wanted.save()
    mark_for_evaluation(Q(project=project))
    access = f"with the secret {secret}" if secret else "without credentials"
    record(CatalogEvent.OCI_REGISTRY_SET, subject=wanted, by=by, what=f"{wanted.url} {access}")
    return wanted, existing is None


def _review_url(existing: OciRegistry, wanted: OciRegistry) -> None:
    """Another server could claim to have an image that is missing, or supply its attachments."""
    protected = wanted.project.environments.in_use().protected()
    if existing.url != wanted.url and protected:
        require_second_approver(
            summary=f"Change the URL of the registry {existing}",
            before={"registry": existing.url},
            after={"registry": wanted.url},
            permission=Permission.MANAGE_PROJECT,
            project=wanted.project,
            environments=protected,
        )


def _clean_url(text: str) -> str:
    url = normalize_registry_url(check_text("url", text, max_length=290))
    if not HOST_PATTERN.fullmatch(url.partition("://")[2]):
        raise InvalidInput.for_field(
            "url", "Enter the registry's host without a path or password, such as ghcr.io."
        )
    try:
        check_url(url)
    except OutboundRequestBlocked as error:
        raise InvalidInput.for_field("url", error.message) from error
    return url


def _check_credentials(registry: OciRegistry, by: User) -> None:
    if bool(registry.username) != bool(registry.secret):
        raise InvalidInput.for_field(
            "secret" if registry.username else "username",
            "Enter both a username and a secret, or neither for a public registry.",
        )
    if not registry.secret:
        return
    ref = get_secret_ref(registry, registry.url)
    # Web processes and workers both need the value, and no directory of secret files is mounted in both.
    stored = find_stored_secret(ref)
    if stored is None or not stored.is_active:
        raise InvalidInput.for_field(
            "secret",
            "The project has no secret with this name. Paste the password or token into the form, "
            "or add it on the project's Secrets page first.",
        )
    bind_secret(ref, field="secret", by=by)
    if is_aws_key(registry, read_secret(ref)):
        bind_secret(get_secret_ref(registry, get_ecr_api_url(registry.host)), field="secret", by=by)
