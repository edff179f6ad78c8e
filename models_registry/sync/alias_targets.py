"""The registry's side of environments that are deployed by moving their alias."""

from collections.abc import Sequence

from django.db.models import Exists, OuterRef, QuerySet
from django.utils import timezone

from audit.recording.record import record
from catalog.models import ArtifactVersion, Environment, get_system_user
from models_registry.audit_events import ModelEvent
from models_registry.clients.naming import matches_patterns
from models_registry.models import (
    AliasOrder,
    EnvironmentAlias,
    Finding,
    FindingKind,
    FindingState,
    ModelVersion,
    RegisteredModel,
    Registry,
)
from models_registry.models.alias import ALIAS_EXECUTOR, ALIAS_TARGET_REGISTRY_KIND
from models_registry.models.managed_service import LOWERCASE_ALIAS_ERROR, ManagedService
from models_registry.sync.shared_aliases import cancel_alias_sharing

_ALIAS_FINDINGS = (FindingKind.ALIAS_SET, FindingKind.ALIAS_MOVED, FindingKind.ALIAS_REMOVED)


def get_alias_registries(environment: Environment) -> QuerySet[Registry]:
    return Registry.objects.filter(project=environment.project_id, kind=ALIAS_TARGET_REGISTRY_KIND)


def get_alias_models(environment: Environment) -> QuerySet[RegisteredModel]:
    """Return the models and prompts that an alias target deploys, including deleted ones."""
    models = RegisteredModel.objects.filter(registry__in=get_alias_registries(environment))
    return models.select_related("registry", "artifact")


def find_version_obstacles(
    environment: Environment, alias: str, versions: Sequence[ArtifactVersion]
) -> list[str]:
    """Reject versions that were not imported, and models whose alias is not this environment's to set."""
    imported = ModelVersion.objects.filter(model=OuterRef("pk"), artifact_version__in=versions)
    own = AliasOrder.objects.filter(model=OuterRef("pk"), environment=environment)
    rows = (
        get_alias_models(environment)
        .filter(artifact__in=[version.artifact_id for version in versions])
        .annotate(is_imported=Exists(imported), was_moved=Exists(own))
    )
    elsewhere = _find_models_deployed_elsewhere(environment, alias, [row.name for row in rows])
    obstacles = []
    for row in rows:
        namesakes = [other for other in elsewhere if other.name == row.name]
        if row.registry.service == ManagedService.DATABRICKS and alias != alias.lower():
            obstacles.append(LOWERCASE_ALIAS_ERROR)
        elif any(other.registry.shares_models_with(row.registry) for other in namesakes):
            obstacles.append(
                f"Another project deploys {row.name} with the alias {alias}. Choose another alias."
            )
        elif not row.is_imported:
            obstacles.append(
                f"This version of {row.name} was not imported from MLflow. Release an imported one."
            )
        elif not (row.was_moved or matches_patterns(row.name, row.registry.model_patterns)):
            obstacles.append(
                f"The registry {row.registry.name} no longer selects {row.name}. Choose the model "
                "in the registry's settings."
            )
    return obstacles


def _find_models_deployed_elsewhere(
    environment: Environment, alias: str, names: Sequence[str]
) -> list[RegisteredModel]:
    """Return the models with these names on which another environment's target has set the alias."""
    orders = AliasOrder.objects.possibly_applied().filter(
        alias=alias,
        environment__retired_at=None,
        environment__target__executor=ALIAS_EXECUTOR,
        environment__model_alias__alias=alias,
    )
    models = RegisteredModel.objects.filter(
        pk__in=orders.exclude(environment=environment).values("model"),
        name__in=names,
        gone_at=None,
        registry__is_active=True,
    )
    return list(models.select_related("registry"))


def describe_unusable_alias(environment: Environment, alias: str) -> str:
    """Return an error message if one of the project's registries cannot have the alias."""
    if alias == alias.lower():
        return ""
    registries = get_alias_registries(environment).filter(is_active=True)
    has_catalog = registries.filter(service=ManagedService.DATABRICKS).exists()
    return LOWERCASE_ALIAS_ERROR if has_catalog else ""


def hand_alias_to_target(environment: Environment, alias: str) -> None:
    """Make the target's alias the environment's. Call from inside an action.

    Findings about the alias are resolved, because the target's readings report it from now on.
    """
    EnvironmentAlias.objects.update_or_create(
        environment=environment, defaults={"alias": alias, "is_unclaimed": False}
    )
    cancel_alias_sharing(environment.project_id, environment)
    findings = Finding.objects.open().filter(
        environment=environment,
        kind__in=_ALIAS_FINDINGS,
        facts__alias=alias,
        model__in=get_alias_models(environment),
    )
    for finding in findings.select_related("model__registry__project"):
        finding.state, finding.settled_at = FindingState.SETTLED, timezone.now()
        finding.comment = "The environment's deployment target now checks this alias."
        finding.save()
        record(
            ModelEvent.FINDING_SETTLED,
            subject=finding.subject,
            by=get_system_user(),
            private={"comment": finding.comment},
            what=finding.sentence,
            finding=finding.pk,
        )
