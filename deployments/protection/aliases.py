"""Decide which environment owns a model alias (ADR 0056).

An alias is *chosen* if a user set it, and otherwise a default. A default that was never moved is unused,
and the environment gives it up if it has no need for it, or if another project has the same alias.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Final

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.models import Environment, get_system_user
from deployments.delivery.plan import BY_ALIAS_OPTION
from deployments.executors.destinations import Destination
from models_registry.audit_events import ModelEvent
from models_registry.clients.naming import build_exact_pattern, split_patterns
from models_registry.models import AliasOrder, EnvironmentAlias, RegisteredModel, Registry
from models_registry.sync.aliases import (
    CHAMPION_ALIAS,
    get_alias_if_needed,
    has_lost_champion,
    resolve_alias,
)
from models_registry.sync.shared_aliases import ALIAS_DESTINATION

_CLAIMED_BY: Final = "claimed by"


def find_alias_uses(
    environments: Sequence[Environment],
) -> Iterator[tuple[Environment, Destination]]:
    """Any deployment moves the environment's alias, whatever its executor."""
    by_project: dict[int, list[Environment]] = defaultdict(list)
    for environment in environments:
        by_project[environment.project_id].append(environment)
    models = _find_models(environments)
    for environment in environments:
        siblings = by_project[environment.project_id]
        aliases: dict[str, frozenset[tuple[str, str]]] = {}
        if alias := resolve_alias(environment, siblings):
            aliases[alias] = frozenset()
        if has_lost_champion(environment, siblings):
            # Its clients may still load it. The label keeps two such claims from overlapping.
            aliases[CHAMPION_ALIAS] = frozenset([(_CLAIMED_BY, str(environment.pk))])
        for alias, labels in aliases.items():
            identity = f"alias {alias} {environment.project_id}"
            own = Destination(identity, f"{ALIAS_DESTINATION} {alias}", labels=labels)
            yield environment, own
            for registry, names in models[environment.pk]:
                yield environment, _locate(own, alias, registry, names)


def _locate(own: Destination, alias: str, registry: Registry, names: frozenset[str]) -> Destination:
    """Without the label, an unknown metastore overlaps every other one."""
    labels = own.labels
    if registry.metastore_id:
        labels |= {("metastore", registry.metastore_id)}
    return replace(
        own, identity=f"alias {alias} at {registry.location}", names=names, labels=labels
    )


def _find_models(
    environments: Sequence[Environment],
) -> dict[int, list[tuple[Registry, frozenset[str]]]]:
    """Return each environment's registries, with the models that they select or whose alias it moved."""
    projects = {environment.project_id for environment in environments}
    moved = defaultdict(set)
    orders = AliasOrder.objects.filter(environment__project__in=projects, model__gone_at=None)
    rows = orders.order_by().values_list("environment", "model__registry", "model__name")
    for environment_id, registry_id, name in rows.distinct():
        moved[environment_id, registry_id].add(build_exact_pattern(name))
    registries = defaultdict(list)
    for registry in Registry.objects.filter(project__in=projects):
        if registry.product.has_aliases:
            registries[registry.project_id].append(registry)
    return {
        environment.pk: [
            (
                row,
                frozenset({*split_patterns(row.model_patterns), *moved[environment.pk, row.pk]}),
            )
            for row in registries[environment.project_id]
        ]
        for environment in environments
    }


def drop_contested_aliases(project_ids: Collection[int]) -> None:
    """Where two projects have the same alias, drop an unused default. The writer's goes first."""
    for ours, theirs in _find_contests(project_ids):
        # A protected environment's clients may load the alias before Gatehouse first moves it.
        may_have_clients = ours.protected and _has_models(ours.project_id)
        if not may_have_clients and _has_unused_default(ours):
            _drop_alias(ours)
        elif not theirs.protected and not _is_dropped(ours) and _has_unused_default(theirs):
            _drop_alias(theirs)


def drop_unneeded_alias(environment: Environment) -> None:
    """Drop the unused default of a target that names versions. Call inside the action that binds one."""
    registries = Registry.objects.filter(project=environment.project_id)
    # Such a registry gets its approval status together with the alias.
    if not any(row.product.approved_stage for row in registries) and _has_unused_default(
        environment
    ):
        _drop_alias(environment)


def claim_default_alias(environment: Environment) -> None:
    """Give a dropped default back to an environment whose service loads a model by alias."""
    row = EnvironmentAlias.objects.filter(environment=environment, is_unclaimed=True).first()
    if row is not None and (alias := get_alias_if_needed(environment)):
        row.alias, row.is_unclaimed = alias, False
        row.save()
        record(ModelEvent.ALIAS_CHOSEN, subject=environment, by=get_system_user(), alias=alias)


def _find_contests(project_ids: Collection[int]) -> list[tuple[Environment, Environment]]:
    """Return the pairs of the projects' and other projects' environments with the same alias."""
    projects_by_location = defaultdict(set)
    for registry in Registry.objects.all():
        projects_by_location[registry.location].add(registry.project_id)
    groups = [row for row in projects_by_location.values() if len(row) > 1 and row & {*project_ids}]
    if not groups:
        return []
    rows = Environment.objects.filter(project__in=set().union(*groups)).order_by("pk")
    uses = list(find_alias_uses(list(rows.select_related("project", "model_alias", "target"))))
    pairs = (
        (environment, other)
        for environment, ours in uses
        if environment.project_id in project_ids and _CLAIMED_BY not in dict(ours.labels)
        for other, theirs in uses
        if other.project_id != environment.project_id and ours.overlaps(theirs)
    )
    return list(dict.fromkeys(pairs))


def _has_models(project_id: int) -> bool:
    return RegisteredModel.objects.filter(registry__project=project_id).exists()


def _is_dropped(environment: Environment) -> bool:
    return EnvironmentAlias.objects.filter(environment=environment, alias="").exists()


def _has_unused_default(environment: Environment) -> bool:
    rows = Environment.objects.filter(pk=environment.pk, model_alias=None)
    options = list(rows.values_list("target__options", flat=True))
    return (
        bool(options)
        and not (options[0] or {}).get(BY_ALIAS_OPTION)
        and not AliasOrder.objects.filter(environment=environment).exists()
    )


def _drop_alias(environment: Environment) -> None:
    """It may belong to another project, whose log must not name this project's users."""
    environment = lock_row(environment)
    _, is_new = EnvironmentAlias.objects.get_or_create(
        environment=environment, defaults={"is_unclaimed": True}
    )
    if is_new:
        record(ModelEvent.ALIAS_CHOSEN, subject=environment, by=get_system_user(), alias="none")
