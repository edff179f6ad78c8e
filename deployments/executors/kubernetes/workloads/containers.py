"""Shared behavior of the workload kinds that run container images."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from catalog.db.validation import check_fields
from catalog.models import ArtifactKind, ArtifactVersion
from common.canonical import CanonicalizationError, canonical_bytes
from deployments.clients.cluster import Workload
from deployments.errors import InvalidTarget
from deployments.executors.kubernetes.images import ContainerWorkloadDeployer
from deployments.executors.kubernetes.workloads.base import (
    ArtifactVersionsById,
    ModelVersions,
    WorkloadBindingType,
)
from deployments.executors.port import Document, PermanentError
from deployments.models import Target, WorkloadBinding

SECURITY_CONTEXT_FIELDS: Final = frozenset(
    {
        "allowPrivilegeEscalation",
        "appArmorProfile",
        "capabilities",
        "privileged",
        "procMount",
        "readOnlyRootFilesystem",
        "runAsGroup",
        "runAsNonRoot",
        "runAsUser",
        "seLinuxOptions",
        "seccompProfile",
        "windowsOptions",
    }
)
"""The fields of ``SecurityContext`` in ``k8s.io/api/core/v1``."""
MAX_SECURITY_CONTEXT_BYTES: Final = 2000
"""The maximum size of a security context as JSON."""


class ContainerWorkload(WorkloadBindingType):
    """A workload with one binding per container."""

    artifact_kind = ArtifactKind.IMAGE
    rule = "a container runs an image"
    columns = ("container", "security_context")

    def check(self, binding: WorkloadBinding, target: Target) -> None:
        """Require a container name and a valid security context."""
        if not binding.container:
            raise InvalidTarget.for_field(
                "container", "Enter the name of the container that runs the image."
            )
        check_fields(binding, "container")
        _check_security_context(binding.security_context)

    def get_statement_fields(self, binding: WorkloadBinding) -> Document:
        """Return the container name, and the security context if it is set."""
        security = binding.security_context
        return {"container": binding.container} | (
            {"security_context": security} if security else {}
        )

    def build_placement(
        self,
        target: Target,
        bindings: Sequence[WorkloadBinding],
        versions: ArtifactVersionsById,
        model_versions: ModelVersions,
    ) -> ContainerWorkloadDeployer:
        return ContainerWorkloadDeployer(
            workload=Workload(target.namespace, bindings[0].workload, self.kind),
            images={
                binding.container: build_image_reference(versions[binding.artifact_id])
                for binding in bindings
            },
            digests={
                binding.container: versions[binding.artifact_id].digest for binding in bindings
            },
            security={
                binding.container: binding.security_context
                for binding in bindings
                if binding.security_context
            },
            replicas=next(
                (binding.replicas for binding in bindings if binding.replicas is not None), 1
            ),
            adopt=all(binding.adopt for binding in bindings),
            artifacts=sorted(binding.artifact.name for binding in bindings),
        )


def build_image_reference(version: ArtifactVersion) -> str:
    """Return the version's image reference as ``repository@sha256:…``.

    Raises:
        PermanentError: the version has no URI, or its URI has a different digest.
    """
    reference, _, digest = version.uri.rpartition("://")[2].partition("@")
    path, slash, last = reference.rpartition("/")
    repository = f"{path}{slash}{last.partition(':')[0]}"  # drop the tag, which is mutable
    if not repository:
        raise PermanentError(
            f"{version} was registered without an image URI, so the cluster cannot pull it. "
            "Register a version with a URI."
        )
    if digest and digest != version.digest:
        raise PermanentError(
            f"{version} has digest {version.digest}, but its URI has {digest}. Register a new "
            "version in which they match."
        )
    return f"{repository}@{version.digest}"


def _check_security_context(context: Any) -> None:
    if not isinstance(context, Mapping):
        raise InvalidTarget.for_field(
            "security_context", 'Use an object, such as {"runAsNonRoot": true}.'
        )
    unknown = sorted(str(name) for name in context if name not in SECURITY_CONTEXT_FIELDS)
    if unknown:
        raise InvalidTarget.for_field(
            "security_context",
            f"Unknown security context fields: {', '.join(unknown)[:200]}. Valid fields: "
            f"{', '.join(sorted(SECURITY_CONTEXT_FIELDS))}.",
        )
    try:
        encoded = canonical_bytes(context)
    except CanonicalizationError as error:
        raise InvalidTarget.for_field("security_context", error.sentence) from error
    if len(encoded) > MAX_SECURITY_CONTEXT_BYTES:
        raise InvalidTarget.for_field(
            "security_context", f"Use at most {MAX_SECURITY_CONTEXT_BYTES} bytes of JSON."
        )
