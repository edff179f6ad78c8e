"""Create a service account."""

from django.db import transaction

from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.locking import locked
from catalog.models import Project, ServiceAccount, User, UserKind
from catalog.models.project import SLUG
from catalog.permissions import Permission, require
from catalog.validation import check_fields, check_text, check_with, refusing_duplicates


@transaction.atomic(durable=True)
def create_service_account(
    project: Project, *, username: str, description: str = "", by: User
) -> ServiceAccount:
    """Create a service account in the project. It has no permissions until it is assigned a role.

    Raises:
        NotPermitted: without ``manage_service_accounts`` in the project.
        InvalidInput: a field is invalid. The username must be a slug.
        AlreadyExists: the username is taken.
    """
    project = locked(project)
    require(Permission.MANAGE_SERVICE_ACCOUNTS, by, project)
    check_with(SLUG, "username", check_text("username", username, longest=63))
    user = User(username=username, kind=UserKind.SERVICE)
    user.set_unusable_password()
    account = ServiceAccount(user=user, project=project, description=description, created_by=by)
    check_fields(account, "description")
    with refusing_duplicates("username", f"An account named {username!r} already exists."):
        user.save(force_insert=True)
    account.save(force_insert=True)
    record(
        CatalogEvent.SERVICE_ACCOUNT_CREATED,
        subject=project,
        by=by,
        account=user.username,
        account_id=user.pseudonym,
    )
    return account
