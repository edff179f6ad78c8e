"""Configure the MLflow alias that is set after a verified deployment to an environment."""

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields
from catalog.errors import InvalidInput, InvalidState
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from catalog.protection.destinations import DestinationCheck
from catalog.protection.review import reviewed_action
from common.governance import Safeguard, governed
from models_registry.audit_events import ModelEvent
from models_registry.models import AliasOrder, EnvironmentAlias
from models_registry.sync.alias_targets import describe_unusable_alias
from models_registry.sync.aliases import (
    get_alias_target_id,
    get_environment_alias,
    supersede_alias_update,
)
from models_registry.sync.shared_aliases import (
    cancel_alias_sharing,
    describe_shared_alias,
    lock_aliases,
)


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("choose_alias")
def set_environment_alias(environment: Environment, alias: str, *, by: User) -> EnvironmentAlias:
    """Set the environment's alias, or disable it with an empty string.

    Aliases already set in MLflow are unchanged. Pending orders move to the new alias or are
    dropped.

    Raises:
        NotPermitted: The user lacks ``manage_project``.
        InvalidInput: The alias is not valid in MLflow, or an alias target uses it.
        InvalidState: The environment has an alias target.
        ApprovalRequired: The change needs a second approver and was saved as a proposal.
    """
    lock_row(environment.project)  # its registries decide what overlaps
    environment = lock_row(environment)
    require_permission(Permission.MANAGE_PROJECT, by, environment.project)
    row = EnvironmentAlias.objects.filter(environment=environment).first()
    if row is not None and row.alias == alias and not row.is_unclaimed:
        return row
    row = row or EnvironmentAlias(environment=environment)
    row.alias, row.is_unclaimed = alias, False
    check_fields(row, "alias")
    if get_alias_target_id(environment) is not None:
        raise InvalidState(
            f"{environment} is deployed by moving its alias. Change the alias in its deployment target."
        )
    if error := describe_unusable_alias(environment, alias):
        raise InvalidInput.for_field("alias", error)
    lock_aliases(environment)
    if alias and (error := describe_shared_alias(environment, alias, mirrored=True)):
        raise InvalidInput.for_field("alias", error)
    before = get_environment_alias(environment)
    destinations = DestinationCheck(environment.project_id)
    row.save()
    destinations.review(
        summary=f"Change the model alias of {environment}",
        before={"alias": before},
        after={"alias": alias},
        project=environment.project,
        environments=[environment] if environment.protected else [],
        by=by,
    )
    cancel_alias_sharing(environment.project_id, environment)
    record(ModelEvent.ALIAS_CHOSEN, subject=environment, by=by, alias=alias or "none")
    orders = AliasOrder.objects.idle().filter(environment=environment).exclude(alias=alias)
    related = orders.select_related("model__registry__project", "version", "environment")
    for order in related.select_for_update(of=("self",), no_key=True).order_by("pk"):
        supersede_alias_update(order, alias)
    return row
