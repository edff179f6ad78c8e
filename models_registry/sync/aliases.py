"""Map environments to MLflow aliases and queue alias updates."""

from collections.abc import Collection, Sequence

from django.db.models import QuerySet
from django.utils import timezone

from audit.recording.record import record
from catalog.models import ArtifactVersion, Environment, Tier, User, get_system_user
from catalog.models.project import EnvironmentQuerySet
from common.db.compiled_query import compiled_query
from models_registry.audit_events import ModelEvent
from models_registry.clients.naming import matches_patterns
from models_registry.models import (
    AliasOrder,
    AliasOrderState,
    EnvironmentAlias,
    Hint,
    ModelVersion,
    RegisteredModel,
)
from models_registry.models.alias import ALIAS_EXECUTOR, ALIAS_PATTERN
from models_registry.sync.queue import enqueue_alias_updates, enqueue_hint_sync

CHAMPION_ALIAS = "champion"


def get_environment_alias(environment: Environment) -> str:
    """Return the environment's alias, or an empty string if it has none."""
    configured = EnvironmentAlias.objects.filter(environment=environment).first()
    if configured is not None:
        return configured.alias
    return _find_default_alias(environment)


def get_alias_if_needed(environment: Environment) -> str:
    """Like ``get_environment_alias``, but with the default in place of an unclaimed alias."""
    configured = EnvironmentAlias.objects.filter(
        environment=environment, is_unclaimed=False
    ).first()
    return _find_default_alias(environment) if configured is None else configured.alias


def _find_default_alias(environment: Environment) -> str:
    others = get_sibling_environments(environment).select_related("model_alias", "target")
    return _get_default_alias(environment, list(others))


def resolve_alias(environment: Environment, environments: Sequence[Environment]) -> str:
    """Like ``get_environment_alias``, given the project's environments with their aliases and targets."""
    configured = _get_configured_alias(environment)
    if configured is not None:
        return configured
    return _get_default_alias(environment, [row for row in environments if row != environment])


def has_lost_champion(environment: Environment, environments: Sequence[Environment]) -> bool:
    """Return whether it is protected, and would use ``champion`` if it were alone in production."""
    return (
        environment.protected
        and environment.tier == Tier.PRODUCTION
        and _get_configured_alias(environment) is None
        and resolve_alias(environment, environments) != CHAMPION_ALIAS
    )


def _get_default_alias(environment: Environment, others: Sequence[Environment]) -> str:
    """Return ``champion`` for a project's only production environment.

    Other environments use their original name, so that a rename does not break clients. A default is
    never the alias of a protected environment or of an alias target.
    """
    if environment.tier == Tier.PRODUCTION and not any(
        other.tier == Tier.PRODUCTION
        or (_get_configured_alias(other) == CHAMPION_ALIAS and _has_alias_target(other))
        for other in others
    ):
        return CHAMPION_ALIAS
    name = environment.names[0]
    is_reserved = any(_reserves_alias(other, name) for other in others)
    return name if ALIAS_PATTERN.match(name) and not is_reserved else ""


def _reserves_alias(environment: Environment, alias: str) -> bool:
    used = _get_configured_alias(environment)
    if used is None and environment.tier == Tier.PRODUCTION:
        used = CHAMPION_ALIAS
    return used == alias and (environment.protected or _has_alias_target(environment))


def _get_configured_alias(environment: Environment) -> str | None:
    return environment.model_alias.alias if hasattr(environment, "model_alias") else None


def _has_alias_target(environment: Environment) -> bool:
    return hasattr(environment, "target") and environment.target.executor == ALIAS_EXECUTOR


def get_sibling_environments(environment: Environment) -> EnvironmentQuerySet:
    return Environment.objects.filter(project_id=environment.project_id).exclude(pk=environment.pk)


def get_alias_target_id(environment: Environment) -> int | None:
    """Return the ID of the environment's target if that deploys by moving the alias."""
    rows = Environment.objects.filter(
        pk=environment.pk, retired_at=None, target__executor=ALIAS_EXECUTOR
    )
    return rows.values_list("target", flat=True).first()


def find_environment_by_alias(model: RegisteredModel, alias: str) -> Environment | None:
    """Return the environment in the model's project that uses the alias, if any."""
    environments = Environment.objects.filter(project_id=model.registry.project_id)
    return next(
        (
            environment
            for environment in environments
            if get_environment_alias(environment) == alias
        ),
        None,
    )


def describe_pending_aliases(model: RegisteredModel) -> list[str]:
    """Return a message for each alias update that is pending or rejected. Runs one query."""
    newest = (
        AliasOrder.objects.filter(model=model)
        .order_by("alias", "-pk")
        .distinct("alias")
        .select_related("version", "environment")
    )
    return [message for order in newest if (message := _describe_order(order, model))]


def find_moved_alias(version: ArtifactVersion, environment: Environment) -> str:
    """Return the alias that a deployment of the version moves, or an empty string."""
    models = RegisteredModel.objects.filter(versions__artifact_version=version)
    model = models.select_related("registry").first()
    return get_environment_alias(environment) if model and _has_alias(model, environment) else ""


def _has_alias(model: RegisteredModel, environment: Environment) -> bool:
    """A model that the name patterns no longer select keeps only the aliases that it already has."""
    return model.registry.product.has_aliases and (
        matches_patterns(model.name, model.registry.model_patterns)
        or AliasOrder.objects.filter(model=model, environment=environment).exists()
    )


def queue_alias_updates(
    environment: Environment,
    release_id: int,
    *,
    change_request: int,
    excluded: Collection[str] = (),
) -> None:
    """Queue an alias update for each model version in a verified release. Idempotent.

    Runs in the transaction that finishes the deployment. A worker updates MLflow afterward. An alias
    target has moved the alias already, so its updates are only recorded.

    Args:
        excluded: the names of the artifacts whose alias stays.
    """
    for version in _load_model_versions(release_id):
        if excluded and version.model.artifact.name in excluded:
            continue
        alias = get_environment_alias(environment)
        if get_alias_target_id(environment) is not None:
            _record_moved_alias(version, environment, alias, change_request)
        elif alias and _has_alias(version.model, environment):
            _create_order(version, environment, alias, change_request)


@compiled_query("model", "model__registry", "model__registry__project")
def _load_model_versions(release_id: int) -> QuerySet[ModelVersion]:
    return ModelVersion.objects.filter(artifact_version__releases=release_id).order_by("pk")


def retry_rejected_aliases(digest: str) -> None:
    """Retry alias updates that were rejected while this digest was quarantined."""
    refused = AliasOrder.objects.filter(
        state=AliasOrderState.REFUSED, version__artifact_version__digest=digest
    )
    refused.update(try_at=timezone.now())


def supersede_alias_update(order: AliasOrder, alias: str) -> None:
    """Supersede an order whose environment changed its alias, and reissue it with the new alias.

    The caller must have locked the order.

    Args:
        order: The order, with its version, registry, project and environment loaded.
        alias: The environment's current alias, or an empty string.
    """
    change = f"now uses the alias {alias}" if alias else "no longer has an alias"
    if get_alias_target_id(order.environment) is not None:
        change, alias = "is now deployed by moving its alias", ""
    order.state, order.ended_at = AliasOrderState.OVERTAKEN, timezone.now()
    order.sentence = f"{order.environment.name} {change}."
    order.save(update_fields=["state", "sentence", "ended_at"])
    record(
        ModelEvent.ALIAS_LEFT,
        subject=order.model,
        by=get_system_user(),
        alias=order.alias,
        version=order.version.number,
        environment=order.environment.name,
        why=order.sentence,
    )
    same = AliasOrder.objects.filter(model=order.model, environment=order.environment)
    if alias and not same.filter(change_request__gt=order.change_request).exists():
        order.version.model = order.model
        _create_order(order.version, order.environment, alias, order.change_request)


def _describe_order(order: AliasOrder, model: RegisteredModel) -> str:
    order.version.model = model
    return order.status_message


def _record_moved_alias(
    version: ModelVersion, environment: Environment, alias: str, change_request: int
) -> None:
    done = {"state": AliasOrderState.SET, "ended_at": timezone.now()}
    order, _ = AliasOrder.objects.get_or_create(
        change_request=change_request,
        version=version,
        alias=alias,
        defaults={"model": version.model, "environment": environment, **done},
    )
    record_alias_set(order, by=get_system_user())


def record_alias_set(order: AliasOrder, *, by: User) -> None:
    """Audit the update, and queue a sync of the model so that its page shows the alias."""
    record(
        ModelEvent.ALIAS_SET,
        subject=order.model,
        by=by,
        alias=order.alias,
        version=order.version.number,
        environment=order.environment.name,
        change_request=f"CR-{order.change_request}",
    )
    registry_id = order.model.registry_id
    Hint.objects.get_or_create(registry_id=registry_id, model_name=order.model.name)
    enqueue_hint_sync(registry_id)


def _create_order(
    version: ModelVersion, environment: Environment, alias: str, change_request: int
) -> None:
    order, is_new = AliasOrder.objects.get_or_create(
        change_request=change_request,
        version=version,
        alias=alias,
        defaults={"model": version.model, "environment": environment},
    )
    if not is_new and not _reopen_order(order):
        return
    record(
        ModelEvent.ALIAS_ORDERED,
        subject=version.model,
        by=get_system_user(),
        alias=alias,
        version=version.number,
        environment=environment.name,
        change_request=f"CR-{change_request}",
    )
    enqueue_alias_updates(version.model.registry_id)


def _reopen_order(order: AliasOrder) -> bool:
    """Reopen an order that an alias change superseded, and return whether it was reopened."""
    superseded = AliasOrder.objects.filter(pk=order.pk, state=AliasOrderState.OVERTAKEN)
    reset_fields = {"state": AliasOrderState.WANTED, "sentence": "", "ended_at": None}
    return bool(superseded.exclude(sentence="").update(**reset_fields, try_at=timezone.now()))
