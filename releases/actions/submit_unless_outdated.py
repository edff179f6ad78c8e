"""Submit a pipeline's change request, unless a later build has overtaken its release."""

from typing import Any

from django.db import transaction

from catalog.db.locking import lock_row
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from releases.actions.submit import open_change_request
from releases.history.outdated_builds import check_not_outdated
from releases.models import ChangeKind, ChangeRequest, Release


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def submit_unless_outdated(
    release: Release, environment: Environment, *, by: User, **fields: Any
) -> ChangeRequest:
    """Like ``submit``, but raise ``OutdatedBuild`` for the promotion of an outdated release."""
    if fields.get("kind") not in {ChangeKind.ROLLBACK, ChangeKind.EMERGENCY}:
        environment = lock_row(environment)
        require_permission(Permission.SUBMIT_CHANGE, by, environment)
        check_not_outdated(release, environment)
    return open_change_request(release, environment, by=by, **fields)
