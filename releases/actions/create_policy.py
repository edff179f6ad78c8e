"""Create a policy, the named container for policy versions."""

from django.db import transaction

from audit.recording.record import record
from catalog.db.validation import check_fields, reject_duplicates
from catalog.models import Project, User
from catalog.permissions import GlobalPermission, require_global_permission
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.models import Policy
from releases.policy.editors import require_policy_editor


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def create_policy(
    *, name: str, title: str = "", project: Project | None = None, by: User
) -> Policy:
    """Create a policy without versions, for one project or for all.

    Raises:
        NotPermitted: ``by`` may not edit policies.
        InvalidInput: the name is not a slug.
        AlreadyExists: the name is taken.
    """
    require_global_permission(GlobalPermission.EDIT_POLICIES, by)
    policy = Policy(name=name, title=title or name, project=project, created_by=by)
    require_policy_editor(by, policy)
    check_fields(policy, "name", "title")
    with reject_duplicates("name", f"A policy named {name} already exists."):
        policy.save(force_insert=True)
    record(ReleaseEvent.POLICY_CREATED, subject=policy, by=by)
    return policy
