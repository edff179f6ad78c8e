"""The alias executor's calls to MLflow, with their errors translated for a deployment."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

from catalog.models import Environment
from deployments.executors.port import PermanentError, PointerState, TransientError
from models_registry.clients.base import (
    AliasRegistry,
    NoModelAtSource,
    PrivilegeChecker,
    RegistryObjectNotVisible,
    RegistryRejected,
    RegistryServerError,
    RegistryUnavailable,
    RemoteModel,
    VersionLocation,
)
from models_registry.clients.connection import connect
from models_registry.clients.naming import matches_patterns
from models_registry.models import ModelVersion, RegisteredModel, Registry
from models_registry.sync.alias_targets import get_alias_models
from models_registry.sync.identity import (
    find_remote_model,
    get_current_model_name,
    is_same_model,
)
from models_registry.sync.shared_aliases import find_foreign_moves
from releases.contents.deployed_versions import present_in


@contextmanager
def open_registry(registry: Registry) -> Iterator[AliasRegistry]:
    """Yield a client, and translate its errors. A disabled registry is not contacted."""
    if not registry.is_active:
        raise PermanentError(f"Registry {registry.name} is disabled. Enable it in the settings.")
    try:
        client = connect(registry)
        if not isinstance(client, AliasRegistry):
            raise PermanentError(f"The client of registry {registry.name} cannot move aliases.")
        yield client
    except RegistryUnavailable as error:
        raise TransientError(error.sentence) from error
    except RegistryRejected as error:
        raise PermanentError(error.sentence) from error


def check_connection(registry: Registry) -> list[str]:
    """Return remarks about a registry that can be deployed to, and raise for any other."""
    if message := registry.product.describe_unsupported(registry):
        raise PermanentError(message)
    with open_registry(registry) as client:
        if not isinstance(client, PrivilegeChecker):
            next(client.model_pages(), None)  # also if nothing was imported from it
            return []
        report = client.check_privileges()
    if report.missing:
        raise PermanentError(" ".join([*report.missing, *report.remarks]))
    return report.remarks


def read_alias(model: RegisteredModel, alias: str) -> PointerState:
    with open_registry(model.registry) as client:
        return _build_states({model: find_remote_model(client, model)}, alias)[model.artifact.name]


def read_aliases(environment: Environment, alias: str) -> dict[str, PointerState]:
    """Return the alias of every model by artifact name. Queries do not grow with the models.

    A disabled registry or a hidden model is left out, unless it is deployed to the environment.
    """
    by_registry: dict[Registry, list[RegisteredModel]] = defaultdict(list)
    for model in get_alias_models(environment):
        by_registry[model.registry].append(model)
    remote: dict[RegisteredModel, RemoteModel | None] = {}
    for registry, models in by_registry.items():
        artifacts = [model.artifact_id for model in models]
        if not registry.is_active and not present_in([environment.pk], artifacts):
            continue
        with open_registry(registry) as client:
            remote |= _read_models(client, models, environment)
    return _build_states(remote | dict.fromkeys(_find_foreign(environment, remote, alias)), alias)


def _read_models(
    client: AliasRegistry, models: Sequence[RegisteredModel], environment: Environment
) -> dict[RegisteredModel, RemoteModel | None]:
    listed = {found.name: found for page in client.model_pages() for found in page}
    remote: dict[RegisteredModel, RemoteModel | None] = {}
    hidden: dict[int, RegistryObjectNotVisible] = {}
    for model in models:
        found = listed.get(model.name)
        if model.gone_at:
            remote[model] = None
        elif found and is_same_model(model, found):
            remote[model] = found
        else:  # renamed or deleted since the last sync, or skipped between two pages
            try:
                remote[model] = find_remote_model(client, model)
            except RegistryObjectNotVisible as error:
                hidden[model.artifact_id] = error
    if hidden and (deployed := present_in([environment.pk], list(hidden))):
        raise hidden[deployed[0].version.artifact_id]
    return remote


def _find_foreign(
    environment: Environment, remote: Mapping[RegisteredModel, RemoteModel | None], alias: str
) -> list[RegisteredModel]:
    """Return the models that are not deployed here, and are deselected or have another project's alias."""
    moves = find_foreign_moves(remote, alias)
    foreign = [
        model
        for model, found in remote.items()
        if found
        and alias in found.aliases
        and (
            (model.pk, found.aliases[alias]) in moves
            or not matches_patterns(model.name, model.registry.model_patterns)
        )
    ]
    if not foreign:
        return []
    present = present_in([environment.pk], [model.artifact_id for model in foreign])
    deployed = {row.version.artifact_id for row in present}
    return [model for model in foreign if model.artifact_id not in deployed]


def check_source(version: ModelVersion) -> None:
    """Reject a version that clients cannot load. Before 0.5.0, the import did not detect that."""
    if not version.download_uri.startswith("runs:/"):
        return
    with open_registry(version.model.registry) as client:
        try:
            client.files(VersionLocation(version.model.name, version.number, version.download_uri))
        except NoModelAtSource:
            raise
        except RegistryRejected, RegistryServerError:
            return  # clients may be able to read files that the server cannot


def move_alias(model: RegisteredModel, alias: str, number: int | None) -> None:
    """Point the alias at a version, or remove it."""
    with open_registry(model.registry) as client:
        name = get_current_model_name(client, model)
        if not name:
            raise PermanentError(f"The model {model.name} was deleted in MLflow.")
        if number is None:
            client.delete_alias(name, alias)
        else:
            client.set_alias(name, alias, number)


def _build_states(
    remote: Mapping[RegisteredModel, RemoteModel | None], alias: str
) -> dict[str, PointerState]:
    numbers = {
        model: found.aliases[alias]
        for model, found in remote.items()
        if found and alias in found.aliases
    }
    rows = ModelVersion.objects.filter(
        model__in=numbers, number__in=set(numbers.values()), artifact_version__isnull=False
    ).values_list("model", "number", "artifact_version__digest")
    digests = {(model_id, number): digest for model_id, number, digest in rows}
    states = {model.artifact.name: PointerState() for model in remote}
    for model, number in numbers.items():
        states[model.artifact.name] = PointerState(
            value=str(number),
            description=f"version {number}",
            digest=digests.get((model.pk, number), ""),
            version=str(number),
        )
    return states
