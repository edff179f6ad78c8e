"""Add an environment to a project."""

from collections.abc import Sequence
from typing import Any

from django.db.models import Max

from audit.recording.record import record
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields
from catalog.environments.names import check_name_available
from catalog.environments.promotion_order import check_position
from catalog.errors import AlreadyExists
from catalog.grants import sync_grants
from catalog.models import Environment, Project, User
from catalog.permissions import Permission, check_not_archived_or_retired, require_permission
from catalog.protection.destinations import DestinationCheck
from catalog.protection.required_protection import apply_required_protection
from catalog.protection.review import reviewed_action
from catalog.protection.rules import load_rule_source
from common.governance import Safeguard, governed


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("create_environment")
def create_environment(
    project: Project,
    *,
    name: str,
    tier: str,
    position: int | None = None,
    protected: bool = False,
    protect_after_setup: bool = False,
    former_names: Sequence[str] = (),
    by: User,
) -> Environment:
    """Create an environment, by default last in the promotion order. Project-wide roles apply to it.

    Args:
        former_names: for the copy of a renamed environment, whose shared policies may use them.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: a field is invalid.
        AlreadyExists: the name or the position is taken.
        InvalidState: the project is archived.
        ApprovalRequired: it changes which model alias a protected environment shares.
    """
    project = lock_row(project)
    require_permission(Permission.MANAGE_PROJECT, by, project)
    check_not_archived_or_retired(project)
    last = project.environments.aggregate(last=Max("position"))["last"] or 0
    environment = Environment(
        project=project, name=name, tier=tier, position=last + 1 if position is None else position
    )
    environment.protect_after_setup = protect_after_setup
    environment.former_names = list(former_names)
    check_fields(environment, "name", "tier", "position")
    check_position(environment.position)
    taken_by = project.environments.filter(position=environment.position).first()
    if taken_by:
        message = (
            f"Position {position} is already used by {taken_by.name}. Choose another position."
        )
        raise AlreadyExists(message, fields={"position": [message]})
    check_name_available(environment)
    destinations = DestinationCheck(project.pk)
    environment.save(force_insert=True)
    destinations.review(
        summary=f"Add the environment {name}",
        before={},
        after={"name": name, "tier": tier},
        project=project,
        by=by,
    )
    sync_grants(project)
    aliases: dict[str, Any] = {"former_names": environment.former_names} if former_names else {}
    record(
        CatalogEvent.ENVIRONMENT_CREATED,
        subject=environment,
        by=by,
        tier=environment.tier,
        position=environment.position,
        **aliases,
    )
    if protected or any(
        rule.requires_protection for rule in load_rule_source().find_rules(environment)
    ):
        apply_required_protection([environment], by=by)
    return environment
