"""A base class for clients of registries that list versions one model at a time."""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final

from models_registry.clients.base import RemoteModel, RemoteRun, RemoteVersion
from models_registry.clients.naming import matches_patterns
from models_registry.clients.values import compute_fingerprint
from models_registry.models import ModelVersion, Registry

MAX_PAGES: Final = 1000
"""Ends a listing whose pagination does not terminate."""


@dataclass(frozen=True)
class ModelVersions:
    """A ``VersionPage`` with all versions of one model."""

    versions: Sequence[RemoteVersion]

    @property
    def digest(self) -> str:
        """Digest of the versions' fingerprints."""
        return compute_fingerprint([self.keys, [version.fingerprint for version in self.versions]])

    @property
    def keys(self) -> Sequence[tuple[str, int]]:
        """The model name and number of each version."""
        return [(version.model, version.number) for version in self.versions]


class PerModelRegistry(ABC):
    """The parts of ``ModelRegistry`` that such registries share."""

    def __init__(self, registry: Registry) -> None:
        self.registry = registry

    @abstractmethod
    def list_names(self) -> list[str]:
        """Return the names of the registry's models."""

    @abstractmethod
    def model(self, name: str) -> RemoteModel | None:
        """Return a model, or None if it does not exist."""

    @abstractmethod
    def versions_of(self, name: str) -> list[RemoteVersion]:
        """Return all versions of one model."""

    def model_pages(self) -> Iterator[Sequence[RemoteModel]]:
        """Yield the models that match the registry's patterns."""
        for name in self.list_matching_names():
            if (model := self.model(name)) is not None:
                yield [model]

    def version_pages(self, about: int = 0) -> Iterator[ModelVersions]:
        """Yield the versions of each matching model."""
        for name in self.list_matching_names():
            yield ModelVersions(self.versions_of(name))

    def runs(self, ids: Sequence[str]) -> dict[str, RemoteRun]:
        """Return nothing, unless the product tracks runs."""
        return {}

    def keeps(self, uri: str) -> bool:
        """Return True, so that an outage never replaces a file digest with a metadata digest."""
        return True

    def list_matching_names(self) -> list[str]:
        """Return the names that the registry's patterns select, in order."""
        patterns = self.registry.model_patterns
        return sorted({name for name in self.list_names() if matches_patterns(name, patterns)})

    def get_imported(self, name: str) -> list[ModelVersion]:
        """Return the versions already imported, so that a sync need not request each one again."""
        rows = ModelVersion.objects.filter(
            model__registry=self.registry, model__name=name, model__gone_at=None
        )
        return list(rows.defer("card", "files").order_by("number"))


def to_remote_version(name: str, row: ModelVersion) -> RemoteVersion:
    """Return an imported version as the last sync saw it."""
    return RemoteVersion(
        model=name,
        number=row.number,
        created_at=row.registered_at,
        status=row.status,
        stage=row.stage,
        description=row.description,
        tags=row.tags,
        source=row.source,
        run_id=row.run_id,
        fingerprint=row.fingerprint,
    )


def add_fingerprint[RemoteT: (RemoteModel, RemoteVersion)](remote: RemoteT) -> RemoteT:
    """Return the model or version with a fingerprint of its fields."""
    return replace(remote, fingerprint=compute_fingerprint(remote))
