"""Change an environment's tier, promotion order or protection."""

from typing import Any

from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.errors import Conflict
from catalog.locking import locked
from catalog.models import Environment, Project, Tier, User
from catalog.nudges import REEVALUATE_PROJECT, nudge
from catalog.path import check_position, move
from catalog.permissions import Permission, require
from catalog.protection.review import require_second_person, reviewed_action
from catalog.protection.rules import (
    Rule,
    authorize_escape,
    describe_escape,
    review_permission,
    rule_source,
)
from catalog.protection.switch import apply_required_protection
from catalog.validation import apply_changes, in_words


@reviewed_action("change_environment")
def change_environment(
    environment: Environment,
    *,
    tier: str | None = None,
    position: int | None = None,
    protected: bool | None = None,
    by: User,
) -> Environment:
    """Change the given fields. If the position is taken, the other environments shift as in a list.

    Raises:
        NotPermitted: without ``manage_project``, or without permission over a rule that the new tier escapes.
        InvalidInput: a field is invalid.
        Conflict: a baseline policy requires protection.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    project = locked(environment.project)
    environment = locked(environment)
    require(Permission.MANAGE_PROJECT, by, project)
    before, rules_before = _describe(environment), rule_source().find_rules(environment)
    changed = apply_changes(environment, {"tier": tier, "position": position})
    check_position(environment.position)
    if "position" in changed:
        move(environment, environment.position)
    environment.save(update_fields=["tier"])
    rules = rule_source().find_rules(environment)
    escaped = authorize_escape(rules_before, rules, by=by)
    required_by = next((rule for rule in rules if rule.requires_protection), None)
    if required_by and protected is False:
        raise Conflict(f"Cannot turn off protection because {required_by.title} requires it.")
    protected = bool(required_by) or (environment.protected if protected is None else protected)
    _review(environment, before, _describe(environment) | {"protected": protected}, escaped)
    if changed:
        record(
            CatalogEvent.ENVIRONMENT_CHANGED,
            subject=environment,
            by=by,
            what=in_words(changed),
            changed=changed,
            path=_promotion_order(project),
        )
    if protected:
        apply_required_protection([environment], by=by)
    elif environment.protected:
        environment.protected = False
        environment.save(update_fields=["protected"])
        record(CatalogEvent.ENVIRONMENT_UNPROTECTED, subject=environment, by=by)
    if "tier" in changed or protected != before["protected"]:
        nudge(REEVALUATE_PROJECT, project.pk)
    return environment


def _promotion_order(project: Project) -> list[str]:
    return list(project.environments.order_by("position").values_list("name", flat=True))


def _describe(environment: Environment) -> dict[str, Any]:
    return {
        "tier": environment.tier,
        "protected": environment.protected,
        "promotion order": _promotion_order(environment.project),
    }


def _review(
    environment: Environment, before: dict[str, Any], after: dict[str, Any], escaped: list[Rule]
) -> None:
    old_order, new_order = before["promotion order"], after["promotion order"]
    affected = [
        other
        for other in environment.project.environments.protected()
        if set(old_order[: old_order.index(other.name)])
        - set(new_order[: new_order.index(other.name)])
    ]
    lowered = Tier.values.index(after["tier"]) < Tier.values.index(before["tier"])
    if environment.protected and (lowered or escaped or not after["protected"]):
        affected.append(environment)
    if affected or any(rule.is_baseline for rule in escaped):
        require_second_person(
            summary=f"Change the settings of {environment}",
            before=before,
            after=after | describe_escape(escaped),
            permission=review_permission(escaped),
            project=environment.project,
            environments=affected,
        )
