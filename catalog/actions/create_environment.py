"""Add an environment to a project."""

from django.db import transaction
from django.db.models import Max

from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.environment_names import check_name_is_free
from catalog.errors import AlreadyExists
from catalog.grants import sync_grants
from catalog.locking import locked
from catalog.models import Environment, Project, User
from catalog.path import check_position
from catalog.permissions import Permission, check_in_use, require
from catalog.protection.rules import rule_source
from catalog.protection.switch import apply_required_protection
from catalog.validation import check_fields


@transaction.atomic(durable=True)
def create_environment(
    project: Project,
    *,
    name: str,
    tier: str,
    position: int | None = None,
    protected: bool = False,
    protect_after_setup: bool = False,
    by: User,
) -> Environment:
    """Create an environment, by default last in the promotion order. Project-wide roles apply to it.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: a field is invalid.
        AlreadyExists: the name or the position is taken.
        InvalidState: the project is archived.
    """
    project = locked(project)
    require(Permission.MANAGE_PROJECT, by, project)
    check_in_use(project)
    last = project.environments.aggregate(last=Max("position"))["last"] or 0
    environment = Environment(
        project=project, name=name, tier=tier, position=last + 1 if position is None else position
    )
    environment.protect_after_setup = protect_after_setup
    check_fields(environment, "name", "tier", "position")
    check_position(environment.position)
    taken_by = project.environments.filter(position=environment.position).first()
    if taken_by:
        message = (
            f"Position {position} is already used by {taken_by.name}. Choose another position."
        )
        raise AlreadyExists(message, fields={"position": [message]})
    check_name_is_free(environment)
    environment.save(force_insert=True)
    sync_grants(project)
    record(
        CatalogEvent.ENVIRONMENT_CREATED,
        subject=environment,
        by=by,
        tier=environment.tier,
        position=environment.position,
    )
    if protected or any(rule.requires_protection for rule in rule_source().find_rules(environment)):
        apply_required_protection([environment], by=by)
    return environment
