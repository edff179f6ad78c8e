"""Turn an inventory into the document that an import approves, ``ChangeRequest.imported``. Read-only."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from catalog.models import Artifact, ArtifactKind, ArtifactVersion
from deployments.errors import ImportRefused
from deployments.executors.kubernetes.target_fields import SIDECARS_FIELD
from deployments.executors.live_workloads import ContainerKey, get_pinned_digest, get_repository
from deployments.executors.port import Document
from deployments.executors.registry import get_executor
from deployments.executors.selectors import may_overlap
from deployments.executors.watching import summarize_differences
from deployments.live_state.imports import find_imported_references, get_scope, is_imported
from deployments.models import Target
from deployments.targets.importing.inventory import Inventory, LiveContainer
from deployments.targets.importing.model_versions import select_bound_models
from releases.actions.create_release import MAX_RELEASE_ITEMS


def plan_import(target: Target, inventory: Inventory) -> Document:
    """Return the containers with their artifacts, the sidecars to allow, and what is left out.

    Raises:
        ImportRefused: the live state cannot be imported.
    """
    if obstacle := find_scope_obstacle(target) or summarize_differences(inventory["unsettled"]):
        raise ImportRefused(obstacle)
    known, skipped = _select_containers(target, inventory["containers"])
    if not known:
        reasons = summarize_differences([*inventory["skipped"], *skipped])
        advice = "Check the namespace and the label selector."
        if "helm_release" in (inventory["source"] or {}).get("facts", {}):
            advice += (
                " Some charts install their workloads into another namespace than the release's. "
                f"Set that value to {target.namespace} with helm upgrade, then import again."
            )
        raise ImportRefused(
            f"Namespace {target.namespace} runs nothing that can be imported. {reasons or advice}"
        )
    kinds = dict(
        Artifact.objects.filter(project=target.environment.project_id).values_list("name", "kind")
    )
    names = _name_artifacts(target, known, kinds)
    source = _plan_source(inventory["source"], kinds | dict.fromkeys(names.values(), "image"))
    if source:
        digests = {names[get_key(container)]: container["digest"] for container in known}
        skipped += _add_source_images(target, source, digests, kinds)
    models, unknown_models = select_bound_models(target, inventory.get("models", []))
    count = len(models) + len(set(names.values())) + len(source["artifacts"] if source else ())
    if count > MAX_RELEASE_ITEMS:
        raise ImportRefused(
            f"The live state has {count} artifacts, but a release can contain {MAX_RELEASE_ITEMS}. "
            "Divide the namespace between environments with label selectors."
        )
    sidecars = _select_sidecars(target, inventory["sidecars"])
    if sidecars and is_imported(target.environment):
        skipped += [
            f"Sidecar {sidecar}: Only the first import allows sidecars. Add it to the target."
            for sidecar in sidecars
        ]
        sidecars = []
    return {
        "scope": get_scope(target),
        "executor": target.executor,
        "containers": [{**container, "artifact": names[get_key(container)]} for container in known],
        "sidecars": sidecars,
        "skipped": [*inventory["skipped"], *skipped, *unknown_models],
        **({"models": models} if models else {}),
        "source": source,
        "configuration": inventory.get("configuration", {}),
    }


def get_key(container: Mapping[str, Any]) -> ContainerKey:
    return container["kind"], container["workload"], container["container"]


def find_scope_obstacle(target: Target) -> str:
    """Return why it is unclear which environment the workloads belong to, or an empty string."""
    neighbors = Target.objects.filter(
        cluster=target.cluster_id,
        namespace=target.namespace,
        environment__project=target.environment.project_id,
        environment__retired_at=None,
    )
    for neighbor in neighbors.exclude(pk=target.pk).select_related("environment"):
        if may_overlap(target, neighbor):
            return (
                f"The environment {neighbor.environment.name} can cover the same workloads in "
                f"{target.namespace}. Give both targets a label selector with the same label and "
                "different values."
            )
    return ""


def _select_containers(
    target: Target, containers: Sequence[LiveContainer]
) -> tuple[list[LiveContainer], list[str]]:
    """Return the containers that can be bound, and a message for each of the others."""
    # An executor that applies workloads identifies them by name; see ``add_binding``.
    needs_unique_names = get_executor(target).binds_workloads
    kinds = dict(target.bindings.values_list("workload", "workload_kind"))
    selected, skipped = [], []
    for container in containers:
        kind, name, _ = get_key(container)
        if not container["digest"]:
            skipped.append(
                f"{kind} {name}: No pod runs {container['image']}, so its digest is unknown. Add "
                "the registry to the project, or import while it runs."
            )
        elif needs_unique_names and kinds.setdefault(name, kind) != kind:
            skipped.append(f"{kind} {name}: A {kinds[name]} has the same name. Rename one of them.")
        else:
            selected.append(container)
    return selected, list(dict.fromkeys(skipped))


def _name_artifacts(
    target: Target, containers: Sequence[LiveContainer], kinds: Mapping[str, str]
) -> dict[ContainerKey, str]:
    """Prefer the bound artifact, then the one that has the digest, then the repository's name."""
    bound = {
        (binding.workload_kind, binding.workload, binding.container): binding.artifact.name
        for binding in target.bindings.select_related("artifact")
    }
    registered = dict(
        ArtifactVersion.objects.filter(
            artifact__project=target.environment.project_id,
            artifact__kind=ArtifactKind.IMAGE,
            digest__in={container["digest"] for container in containers},
        )
        .order_by("-pk")
        .values_list("digest", "artifact__name")
    )
    digests: dict[str, str] = {}
    names: dict[ContainerKey, str] = {}
    for container in sorted(
        containers,
        key=lambda entry: (get_key(entry) not in bound, entry["digest"] not in registered),
    ):
        key, digest = get_key(container), container["digest"]
        usable = (
            name
            for name in ([bound[key]] if key in bound else _suggest(container, digests, registered))
            if digests.get(name, digest) == digest
            and kinds.get(name, ArtifactKind.IMAGE) == ArtifactKind.IMAGE
        )
        name = next(usable, None)
        if name is None:
            raise ImportRefused(
                f"{key[1]}/{key[2]} shares its artifact with a container that runs another digest. "
                "Remove its binding, or run the same image in both."
            )
        names[key], digests[name] = name, digest
    return names


def _suggest(
    container: LiveContainer, digests: Mapping[str, str], registered: Mapping[str, str]
) -> Iterator[str]:
    yield from (name for name, digest in digests.items() if digest == container["digest"])
    if container["digest"] in registered:
        yield registered[container["digest"]]
    base = _get_base_name(container["image"]) or container["workload"]
    yield base
    yield f"{base}-{container['workload']}"
    yield f"{base}-{container['digest'].removeprefix('sha256:')[:12]}"


def _get_base_name(image: str) -> str:
    last = get_repository(image).rpartition("/")[2]
    return re.sub(r"[^A-Za-z0-9._-]", "-", last)[:100].strip("._-")


def _select_sidecars(target: Target, found: Mapping[str, list[str]]) -> list[str]:
    current = SIDECARS_FIELD.of(target)
    added = sorted(set(found) - set(current.replace(",", " ").split()))
    if len(" ".join([current, *added])) > SIDECARS_FIELD.longest:
        raise ImportRefused(
            f"The pods have {len(added)} injected sidecars, which is more than the target can allow. "
            "Shorten its list of allowed sidecars."
        )
    return added


def _add_source_images(
    target: Target, source: dict[str, Any], digests: Mapping[str, str], kinds: Mapping[str, str]
) -> list[str]:
    """Add the images of hooks and custom resources, and return a message for each that is left out.

    An image with a known digest becomes an artifact. Any other is allowed by its exact reference.

    Args:
        digests: the digests of the containers' artifacts, by name.
    """
    images: Mapping[str, str] = source.pop("images", {})
    taken = {*digests, *(artifact["name"] for artifact in source["artifacts"])}
    seen, references = set(digests.values()), []
    for image, digest in sorted(images.items()):
        if not digest or (digest in seen and not get_pinned_digest(image)):
            references.append(image)
        elif digest not in seen:
            base = _get_base_name(image) or "image"
            is_free = (
                base not in taken and kinds.get(base, ArtifactKind.IMAGE) == ArtifactKind.IMAGE
            )
            name = base if is_free else f"{base}-{digest.removeprefix('sha256:')[:12]}"
            source["artifacts"].append(
                {
                    "name": name,
                    "kind": ArtifactKind.IMAGE.value,
                    "version": image.partition("@")[0].rpartition("/")[2].partition(":")[2],
                    "digest": digest,
                    "uri": image.partition("@")[0],
                }
            )
            taken.add(name)
            seen.add(digest)
    if references and is_imported(target.environment):
        allowed = find_imported_references(target.environment_id)
        return [
            f"Image {image}: Its digest is unknown, and only the first import allows such images. "
            "Add the registry to the project, or the image to the target's third-party images."
            for image in references
            if image not in allowed
        ]
    if references:
        source["references"] = references
    return []


def _plan_source(source: Mapping[str, Any] | None, kinds: Mapping[str, str]) -> Document | None:
    """Rename a chart that is named like an image."""
    if source is None:
        return None
    artifacts = [
        artifact
        if kinds.get(artifact["name"], artifact["kind"]) == artifact["kind"]
        else {**artifact, "name": f"{artifact['name']}-{artifact['kind']}"}
        for artifact in source["artifacts"]
    ]
    return {**source, "artifacts": artifacts}
