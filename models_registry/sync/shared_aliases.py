"""Aliases that several environments use. No result names another project (ADR 0056)."""

from collections import defaultdict
from collections.abc import Collection
from datetime import datetime
from typing import Final

from django.db import connection
from django.db.models import Q

from catalog.models import Environment
from catalog.protection.destinations import cancel_sharing_proposals
from models_registry.models import AliasOrder, AliasOrderState, RegisteredModel
from models_registry.models.alias import ALIAS_EXECUTOR
from models_registry.sync.aliases import (
    CHAMPION_ALIAS,
    get_environment_alias,
    get_sibling_environments,
)

ALIAS_DESTINATION: Final = "the model alias"
"""How a shared alias is described to reviewers, before its name."""
_DEPLOYING_STATES: Final = ("deploying", "verifying")
"""``releases.states.STARTED_STATES``, which is in a higher layer."""


def lock_aliases(environment: Environment) -> None:
    """Keep the project's other environments from choosing an alias until the transaction ends."""
    with connection.cursor() as cursor:
        key = f"aliases:{environment.project_id}"
        cursor.execute("SELECT pg_advisory_xact_lock(hashtextextended(%s, 0))", [key])


def describe_shared_alias(environment: Environment, alias: str, *, mirrored: bool = False) -> str:
    """Return an error message if another environment, even a retired one, has the alias.

    Args:
        mirrored: the alias only follows deployments, so only an alias target conflicts with it.
    """
    may_have_it = Q(model_alias__alias=alias) | Q(model_alias=None)
    if mirrored:
        may_have_it &= Q(target__executor=ALIAS_EXECUTOR)
    for other in (
        get_sibling_environments(environment).filter(may_have_it).select_related("model_alias")
    ):
        is_candidate = alias in {CHAMPION_ALIAS, other.names[0]} or hasattr(other, "model_alias")
        if is_candidate and get_environment_alias(other) == alias:
            return (
                f"The environment {other.name} uses the alias {alias}. Choose another alias, or "
                f"change that of {other.name} first."
            )
    return ""


def find_copies(model: RegisteredModel) -> list[RegisteredModel]:
    """Return the rows under which other projects have imported the same model."""
    rows = RegisteredModel.objects.filter(name=model.name, gone_at=None).exclude(
        registry__project=model.registry.project_id
    )
    rows = rows.select_related("registry")
    return [row for row in rows if row.registry.shares_models_with(model.registry)]


def is_moved_by_gatehouse(
    model: RegisteredModel, alias: str, number: int | None, *, read_since: datetime
) -> bool:
    """Return whether a deployment of any project explains the alias.

    Args:
        read_since: the alias was read after this time, so it may precede a later update.
    """
    copies = find_copies(model)
    orders = AliasOrder.objects.possibly_applied().filter(model__in=[model, *copies], alias=alias)
    settled = orders.filter(state=AliasOrderState.SET, ended_at__lt=read_since).order_by(
        "-ended_at"
    )
    if last := settled.first():
        orders = orders.exclude(ended_at__lt=last.ended_at)
    if number is not None and orders.filter(version__number=number).exists():
        return True
    # An alias target records its move only when the deployment has succeeded.
    return Environment.objects.filter(
        target__executor=ALIAS_EXECUTOR,
        model_alias__alias=alias,
        change_requests__state__in=_DEPLOYING_STATES,
        change_requests__release__artifact_versions__artifact__registered_model__in=copies,
    ).exists()


def find_foreign_owners(model: RegisteredModel, alias: str) -> list[Environment]:
    """Return the environments of other projects that have set the model's alias, and still use it."""
    orders = AliasOrder.objects.possibly_applied().filter(
        model__in=find_copies(model), model__registry__is_active=True, alias=alias
    )
    rows = Environment.objects.in_use().filter(pk__in=orders.values("environment"))
    return [row for row in rows if get_environment_alias(row) == alias]


def is_owned_elsewhere(order: AliasOrder) -> bool:
    """The first environment to set an alias owns it. Protected ones share it after a review."""
    has_set_it = AliasOrder.objects.filter(
        model=order.model,
        environment=order.environment,
        alias=order.alias,
        state=AliasOrderState.SET,
    )
    return not has_set_it.exists() and any(
        not (owner.protected and order.environment.protected)
        for owner in find_foreign_owners(order.model, order.alias)
    )


def find_foreign_moves(models: Collection[RegisteredModel], alias: str) -> set[tuple[int, int]]:
    """Return each model's ID with the version to which another project last set its alias."""
    orders = (
        AliasOrder.objects.possibly_applied()
        .filter(alias=alias, model__name__in=[row.name for row in models], model__gone_at=None)
        .exclude(model__registry__project__in={row.registry.project_id for row in models})
        .order_by("model_id", "-pk")
        .distinct("model_id")
        .select_related("model__registry", "version")
    )
    by_name = defaultdict(list)
    for model in models:
        by_name[model.name].append(model)
    return {
        (model.pk, order.version.number)
        for order in orders
        for model in by_name[order.model.name]
        if model.registry.shares_models_with(order.model.registry)
    }


def cancel_alias_sharing(project_id: int, environment: Environment | None = None) -> None:
    """Close the requests to share an alias, after the project chose other models or another alias."""
    reason = "The model aliases or the chosen models have changed."
    cancel_sharing_proposals(project_id, ALIAS_DESTINATION, reason, subject=environment)
