"""The model registry client interface, with its errors and SDK-independent data types."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final, Protocol, runtime_checkable

MAX_FILES: Final = 10_000
"""The most files that a model version may have."""
MAX_RATE_LIMIT_SECONDS: Final = 900
"""The longest wait that a registry can ask for."""


class RegistryError(Exception):
    """A registry call failed. ``sentence`` is the user-facing message."""

    def __init__(self, sentence: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence


class RegistryUnavailable(RegistryError):
    """The registry did not respond or sent an invalid response. A retry may succeed."""


class RegistryServerError(RegistryUnavailable):
    """The registry reported an internal error."""


class RegistryRateLimited(RegistryUnavailable):
    """The registry accepts no requests for ``retry_after`` seconds."""

    def __init__(self, sentence: str, *, retry_after: float) -> None:
        super().__init__(sentence)
        self.retry_after = min(retry_after, MAX_RATE_LIMIT_SECONDS)


class RegistryRejected(RegistryError):
    """A permanent failure, such as wrong credentials, a blocked address or an unsupported endpoint."""


class CredentialsRejected(RegistryRejected):
    """The registry rejected the account itself, which says nothing about the requested object."""


class RegistryObjectNotVisible(RegistryRejected):
    """An object is missing or hidden from the account. Registries may not distinguish the two."""


class AccessDenied(RegistryRejected):
    """The account is valid, but lacks a privilege. Unlike with an outage, waiting does not help."""


class NoModelAtSource(RegistryRejected):
    """A version was registered with a source that holds nothing, so clients cannot load it."""

    MESSAGE: Final = (
        "MLflow cannot load this version, because its run has no files at its source path."
    )
    HINT: Final = "Register the model again with mlflow.register_model(model_info.model_uri, name)."

    def __init__(self) -> None:
        super().__init__(f"{self.MESSAGE} {self.HINT}")


@dataclass(frozen=True)
class RemoteModel:
    """The current state of a model in the registry."""

    name: str
    created_at: datetime | None = None
    description: str = ""
    tags: dict[str, str] = field(default_factory=dict)
    aliases: dict[str, int] = field(default_factory=dict)
    fingerprint: str = ""
    """Digest of the model's fields, for change detection."""


@dataclass(frozen=True)
class RemoteVersion:
    """The current state of a model version in the registry."""

    model: str
    number: int
    created_at: datetime | None = None
    status: str = ""
    stage: str = ""
    description: str = ""
    tags: dict[str, str] = field(default_factory=dict)
    source: str = ""
    run_id: str = ""
    run_link: str = ""
    model_id: str = ""
    registered_by: str = ""
    trained_by: str = ""
    """For a version without a run. Like a run's user, it is the author's own statement."""
    license: str = ""
    card: str = ""
    """The model card, as the registry stores it."""
    fingerprint: str = ""


@dataclass(frozen=True)
class RemoteRun:
    """A training run."""

    run_id: str
    name: str = ""
    experiment_id: str = ""
    status: str = ""
    began_at: datetime | None = None
    ended_at: datetime | None = None
    user: str = ""
    original_user: str = ""
    """The user that the run was created with, if ``user`` can be edited afterward."""
    git_commit: str = ""
    """The training code's commit, unless it is in MLflow's tags."""
    tags: dict[str, str] = field(default_factory=dict)
    parameters: dict[str, str] = field(default_factory=dict)
    metrics: list[dict[str, Any]] = field(default_factory=list)
    """Same format as ``ModelVersion.metrics``."""
    datasets: list[dict[str, Any]] = field(default_factory=list)
    """Same format as ``ModelVersion.datasets``."""
    is_deleted: bool = False
    model_ids: list[str] = field(default_factory=list)
    """The logged models that the run produced or evaluated."""


@dataclass(frozen=True)
class RemoteMeasurements:
    """The metrics and parameters of one model, and warnings about values that were left out."""

    metrics: list[dict[str, Any]]
    parameters: dict[str, str]
    remarks: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class VersionLocation:
    """Locates a model version's files.

    Attributes:
        uri: The download URI.
        run_id, model_id: The run and logged model that own the files. Empty if unknown.
    """

    model: str
    number: int
    uri: str
    run_id: str = ""
    model_id: str = ""


@dataclass(frozen=True)
class RemoteFile:
    """A model file, with its relative path and its size in bytes if known."""

    path: str
    size: int | None = None
    fingerprint: str = ""
    """The store's checksum or ETag, which changes with the content. Empty if it gives none."""
    sha256: str = ""
    """The hexadecimal SHA-256 that the store pins the content to, so the file need not be read."""


@dataclass(frozen=True)
class RemotePlot:
    """A file of a run that is named like an image. All fields but ``file`` are those of ``ModelPlot``.

    Attributes:
        path: Identifies the plot across runs. For a series of images, it is the key's name.
        file: The path to download.
    """

    experiment_id: str
    run_id: str
    path: str
    size: int | None
    dataset: str
    evaluated_at: datetime | None
    file: str


@dataclass
class PlotListing:
    """The plots of one model, newest run first, and warnings about those that were left out."""

    plots: list[RemotePlot] = field(default_factory=list)
    remarks: list[str] = field(default_factory=list)


class ModelRegistry(Protocol):
    """A model registry client.

    Every method makes network calls, so do not call one inside a transaction. Every method may
    raise ``RegistryUnavailable`` or ``RegistryRejected``.
    """

    def model_pages(self) -> Iterator[Sequence[RemoteModel]]:
        """Yield all registered models with their aliases, ordered by name."""

    def model(self, name: str) -> RemoteModel | None:
        """Return a registered model, or None if it does not exist.

        Raises:
            RegistryObjectNotVisible: The registry does not reveal whether the model exists.
        """

    def version_pages(self, about: int = 0) -> Iterator[VersionPage]:
        """Yield all versions, ordered by name and number. ``about`` is the expected count."""

    def versions_of(self, name: str) -> list[RemoteVersion]:
        """Return all versions of one model."""

    def version(self, name: str, number: int) -> RemoteVersion | None:
        """Return a version, or None if it does not exist.

        Raises:
            RegistryObjectNotVisible: The registry does not reveal whether the version exists.
        """

    def runs(self, ids: Sequence[str]) -> dict[str, RemoteRun]:
        """Return the visible runs by ID."""

    def download_uri(self, name: str, number: int) -> str:
        """Return the URI of a version's files."""

    def keeps(self, uri: str) -> bool:
        """Return whether the registry hosts the files itself, which guarantees that it can read them."""

    def files(self, version: VersionLocation) -> list[RemoteFile]:
        """List a version's files in any artifact store."""

    def read(self, version: VersionLocation, path: str) -> Iterator[bytes]:
        """Stream the content of a file."""

    def set_alias(self, name: str, alias: str, number: int) -> None:
        """Point the alias at the version."""


@runtime_checkable
class ApprovalRecorder(Protocol):
    """A client whose registry keeps an approval status for each version."""

    def record_approval(self, name: str, number: int, note: str) -> None:
        """Mark the version as approved. Idempotent."""


@runtime_checkable
class MeasurementSource(Protocol):
    """A client whose registry keeps metrics by model, and accepts more after a version is registered."""

    def measurements(self, run_id: str, model_id: str) -> RemoteMeasurements | None:
        """Return the model's latest value per metric and dataset, or None if its sources are gone."""


@runtime_checkable
class VersionMeasurementSource(Protocol):
    """A client whose registry also shows a model's values to an account that cannot read its run."""

    def version_measurements(
        self, name: str, number: int, model_id: str
    ) -> RemoteMeasurements | None:
        """Return the values of the version, or None if it is gone or is not that logged model."""

    def require_run_access(self, run_id: str) -> None:
        """Raise ``AccessDenied`` if the run is hidden, as opposed to deleted."""


@runtime_checkable
class PlotSource(Protocol):
    """A client whose registry keeps the plots of evaluations."""

    def plots(self, run_id: str, model_id: str, *, is_run_shared: bool) -> PlotListing:
        """List the model's plots. ``is_run_shared`` means that the run also produced another model."""

    def read_plot(self, plot: RemotePlot) -> Iterator[bytes]:
        """Stream the content of a plot."""


@runtime_checkable
class FingerprintSource(Protocol):
    """A registry client whose listings have no fingerprints, but which can request them."""

    def fingerprints(
        self, version: VersionLocation, files: Sequence[RemoteFile], known: Mapping[str, str]
    ) -> Iterator[tuple[str, str]]:
        """Yield the path and fingerprint of each file that has one, without downloading it.

        Args:
            known: Earlier fingerprints by path, for conditional requests.
        """


@runtime_checkable
class AliasRegistry(ModelRegistry, Protocol):
    """A registry that an alias target can deploy to."""

    def delete_alias(self, name: str, alias: str) -> None:
        """Remove the alias, if it is set."""

    def set_version_tag(self, name: str, number: int, key: str, value: str) -> None:
        """Set a tag on the version, if it still exists."""


class VersionPage(Protocol):
    """A lazily parsed page of versions."""

    @property
    def digest(self) -> str:
        """Digest of the raw response, used to skip unchanged pages."""

    @property
    def versions(self) -> Sequence[RemoteVersion]:
        """The parsed versions on this page."""

    @property
    def keys(self) -> Sequence[tuple[str, int]]:
        """The model name and number of each version."""


@runtime_checkable
class SyncPacer(Protocol):
    """A client whose registry reports how many requests are left."""

    def get_sync_delay(self) -> float:
        """Return the seconds until the requests that this client sent can be repeated."""


@dataclass
class PrivilegeReport:
    """The result of a connection test. Each entry is a sentence.

    Attributes:
        missing: What the account needs to import models and move aliases.
        remarks: What it needs only for metrics, files or tags, and what could not be tested.
    """

    missing: list[str] = field(default_factory=list)
    remarks: list[str] = field(default_factory=list)


@runtime_checkable
class PrivilegeChecker(Protocol):
    """A client that can test its account's privileges without changing anything."""

    def check_privileges(self) -> PrivilegeReport: ...


@runtime_checkable
class MetastoreReader(Protocol):
    """A client whose models are in a store that several servers can share."""

    def fetch_metastore_id(self) -> str:
        """Return the store's ID, or an empty string if the server does not tell."""


@runtime_checkable
class LimitDetector(Protocol):
    """A client whose registry may keep models where the client cannot read them."""

    def check_limits(self) -> None:
        """Raise ``RegistryRejected`` if that could explain why no model was found."""

    def describe_skipped_models(self) -> str:
        """Return a warning if there may be more models than the client found."""
