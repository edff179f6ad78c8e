"""Find a model version by the name and number that it has in its registry."""

from dataclasses import dataclass

from django.db.models import Q, TextChoices

from catalog.errors import InvalidInput
from catalog.models import Project
from models_registry.clients.naming import matches_patterns
from models_registry.models import Hint, ModelVersion, RegisteredModel, Registry, SyncResult


class ImportState(TextChoices):
    IMPORTED = "imported", "Imported"
    PENDING = "pending", "Being imported"
    MISSING = "missing", "Not found"
    UNKNOWN = "unknown", "The registry could not be read"


@dataclass(frozen=True)
class ImportStatus:
    state: ImportState
    message: str
    version: ModelVersion | None = None


def find_model(project: Project, name: str) -> RegisteredModel | None:
    """Return the model with this name in its registry, as an artifact, or as ``REGISTRY:NAME``.

    Raises:
        InvalidInput: Several of the project's registries have a model with the name.
    """
    registry, _, short = name.partition(":")
    rows = RegisteredModel.objects.filter(
        Q(name=name) | Q(artifact__name=name) | Q(registry__name=registry, name=short),
        registry__project=project,
        gone_at=None,
    ).select_related("registry")
    models = [row for row in rows if row.name == name] or list(rows)
    models = [row for row in models if row.registry.is_active] or models
    if len(models) > 1:
        choices = " or ".join(sorted(f"{row.registry}:{row.name}" for row in models))
        raise InvalidInput.for_field(
            "model", f"Several registries have a model named {name}. Use {choices}."
        )
    return next(iter(models), None)


def find_sources(project: Project, name: str) -> dict[Registry, str]:
    """Return the enabled registries that would import the model, with its name in each."""
    registries = Registry.objects.read().filter(project=project)
    prefix, _, short = name.partition(":")
    if model := find_model(project, name):
        prefix, short = model.registry.name, model.name
    if short and project.model_registries.filter(name=prefix).exists():
        registries, name = registries.filter(name=prefix), short
    return {row: name for row in registries if matches_patterns(name, row.model_patterns)}


def get_import_status(project: Project, name: str, number: int) -> ImportStatus:
    """Return how far the import of a version has come. Makes no network calls."""
    # Read before the version, so that a sync that ends in between is not taken for one that found nothing.
    syncs = [_get_sync_status(*source) for source in find_sources(project, name).items()]
    model = find_model(project, name)
    version = model.versions.filter(number=number, gone_at=None).first() if model else None
    if version and version.metrics_due_at and version.is_refreshable and not version.metrics_error:
        return ImportStatus(
            ImportState.PENDING, f"Reading the latest metrics of {version}.", version
        )
    if version and version.artifact_version_id:
        return ImportStatus(ImportState.IMPORTED, f"{version} is imported.", version)
    if not syncs:
        return ImportStatus(
            ImportState.MISSING,
            f"No enabled model registry of {project.slug} has a name pattern that matches {name}. "
            "Check the name and the project's registries.",
        )
    if version:
        message = version.digest_sentence or f"Reading the files of {version}."
        return ImportStatus(ImportState.PENDING, message, version)
    if unfinished := [status for status in syncs if status]:
        return min(unfinished, key=lambda status: status.state != ImportState.PENDING)
    missing = f"version {number} of {name}" if model else f"model named {name}"
    return ImportStatus(
        ImportState.MISSING, f"The registry has no {missing}, or its account cannot read it."
    )


def _get_sync_status(registry: Registry, name: str) -> ImportStatus | None:
    """Return None if the registry was read since the model's sync was requested."""
    hint = Hint.objects.filter(registry=registry, model_name=name).first()
    sync = registry.sync  # read second: a worker takes the lease before it deletes the hint
    has_failed = sync.result in {SyncResult.ERRORED, SyncResult.REFUSED}
    was_tried = hint is None or (has_failed and sync.ended_at and sync.ended_at > hint.given_at)
    if sync.lease_holder or not was_tried:
        return ImportStatus(ImportState.PENDING, f"Syncing {name} from the registry {registry}.")
    if has_failed:
        return ImportStatus(ImportState.UNKNOWN, f"Cannot import {name}. {sync.sentence}")
    return None
