"""Workloads whose containers run images: what they have in common, whichever kind makes their pods."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from catalog.models import ArtifactKind, ArtifactVersion
from catalog.validation import check_fields
from common.canonical import NotCanonical, canonical_bytes
from deployments.clients.cluster import Workload
from deployments.errors import TargetRefused
from deployments.executors.kubernetes.images import ImagePlacement
from deployments.executors.kubernetes.workloads.port import BoundWorkload, KnownModels, Versions
from deployments.executors.port import DefiniteNo, Document
from deployments.models import Target, WorkloadBinding

SECURITY_CONTEXT: Final = frozenset(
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
"""The members of ``SecurityContext`` in ``k8s.io/api/core/v1``."""
LARGEST: Final = 2000
"""Bytes of a security context as JSON."""


class ContainerWorkload(BoundWorkload):
    """Each container has a binding of its own."""

    artifact_kind = ArtifactKind.IMAGE
    rule = "a container runs an image"
    columns = ("container", "security_context")

    def check(self, binding: WorkloadBinding, target: Target) -> None:
        """A container is named, and its security context is one."""
        if not binding.container:
            raise TargetRefused.of("container", "Name the container whose image is set.")
        check_fields(binding, "container")
        _check_security_context(binding.security_context)

    def signed(self, binding: WorkloadBinding) -> Document:
        """The container."""
        security = binding.security_context
        return {"container": binding.container} | (
            {"security_context": security} if security else {}
        )

    def placement(
        self,
        target: Target,
        bindings: Sequence[WorkloadBinding],
        versions: Versions,
        known: KnownModels,
    ) -> ImagePlacement:
        """All containers of one workload together."""
        return ImagePlacement(
            workload=Workload(target.namespace, bindings[0].workload, self.kind),
            images={
                each.container: image_reference(versions[each.artifact_id]) for each in bindings
            },
            digests={each.container: versions[each.artifact_id].digest for each in bindings},
            security={
                each.container: each.security_context for each in bindings if each.security_context
            },
            replicas=next((each.replicas for each in bindings if each.replicas is not None), 1),
            adopt=all(each.adopt for each in bindings),
            artifacts=sorted(each.artifact.name for each in bindings),
        )


def image_reference(version: ArtifactVersion) -> str:
    """Return ``repository@sha256:…``: where the image is, and which one by digest.

    Raises:
        DefiniteNo: the version says no address, or one with another digest.
    """
    address, _, digest = version.uri.rpartition("://")[2].partition("@")
    path, slash, last = address.rpartition("/")
    repository = f"{path}{slash}{last.partition(':')[0]}"  # a tag is a label, never an identity
    if not repository:
        raise DefiniteNo(
            f"{version} was registered without the address of its image (uri), so the cluster cannot "
            "be told where to find it. Register a version with its address."
        )
    if digest and digest != version.digest:
        raise DefiniteNo(
            f"{version} is {version.digest}, but its address names {digest}. Register it again as a "
            "version of its own with one digest."
        )
    return f"{repository}@{version.digest}"


def _check_security_context(context: Any) -> None:
    if not isinstance(context, Mapping):
        raise TargetRefused.of("security_context", 'Use an object, such as {"runAsNonRoot": true}.')
    unknown = sorted(str(name) for name in context if name not in SECURITY_CONTEXT)
    if unknown:
        raise TargetRefused.of(
            "security_context",
            f"A container's security context has no {', '.join(unknown)[:200]}; it has "
            f"{', '.join(sorted(SECURITY_CONTEXT))}.",
        )
    try:
        written = canonical_bytes(context)
    except NotCanonical as error:
        raise TargetRefused.of("security_context", error.sentence) from error
    if len(written) > LARGEST:
        raise TargetRefused.of("security_context", f"Use at most {LARGEST} bytes of JSON.")
