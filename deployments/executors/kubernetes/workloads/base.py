"""The base class for workload kinds."""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence

from catalog.models import ArtifactKind, ArtifactVersion
from deployments.clients.cluster import WorkloadKind
from deployments.executors.kubernetes.workload_deployer import WorkloadDeployer
from deployments.executors.port import Document
from deployments.models import Target, WorkloadBinding
from models_registry.models import ModelVersion

ArtifactVersionsById = Mapping[int, ArtifactVersion]
"""Artifact versions by artifact ID."""
ModelVersions = Mapping[int, ModelVersion]
"""Model versions by artifact version ID."""


class WorkloadBindingType(ABC):
    """A kind of workload that an artifact can be bound to.

    Attributes:
        kind: the identifier used in bindings and approval statements.
        artifact_kind: the kind of artifact that it runs.
        rule: the same as a phrase, such as "a container runs an image".
        columns: the binding fields that are specific to this kind.
    """

    kind: WorkloadKind
    artifact_kind: ArtifactKind
    rule: str
    columns: Sequence[str]

    @abstractmethod
    def check(self, binding: WorkloadBinding, target: Target) -> None:
        """Validate a binding.

        Raises:
            InvalidTarget, InvalidInput: a field is invalid.
        """

    @abstractmethod
    def get_statement_fields(self, binding: WorkloadBinding) -> Document:
        """Return the binding's kind-specific fields for the approval statement.

        A field added later must appear only when it is set, so that existing approvals stay valid.
        """

    @abstractmethod
    def build_placement(
        self,
        target: Target,
        bindings: Sequence[WorkloadBinding],
        versions: ArtifactVersionsById,
        model_versions: ModelVersions,
    ) -> WorkloadDeployer:
        """Return the desired state of one workload from its bindings.

        Raises:
            PermanentError: a version cannot run in the workload.
        """
