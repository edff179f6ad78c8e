"""Find the gates of a policy that would check nothing in a project."""

from collections.abc import Collection

from catalog.models import Artifact, ArtifactVersion, Project
from common.text_lists import join_first
from releases.policy.document import Policy


def describe_unmatched_gates(
    policy: Policy, project: Project, artifacts: Collection[Artifact]
) -> list[str]:
    """Return a warning for each such gate. A project without artifacts gets none."""
    names = join_first(
        sorted(f"{artifact.display_name} ({artifact.kind})" for artifact in artifacts)
    )
    gates = [
        gate
        for gate in policy.gates
        if artifacts
        and not any(
            gate.applies_to.covers(row.name, row.kind, *row.registry_names) for row in artifacts
        )
    ]
    # Read only if a gate selects by name.
    files = (
        ArtifactVersion.objects.filter(artifact__project=project.pk)
        .exclude(file_name="")
        .order_by("artifact_id", "-pk")
        .distinct("artifact_id")
        .values_list("artifact__name", "artifact__kind", "file_name")
    )
    return [
        f"The gate {gate.name} matches none of the artifacts of {project.slug}: {names}. It checks "
        "nothing until its applies_to includes one."
        for gate in gates
        if not (gate.applies_to.artifacts and any(gate.applies_to.covers(*row) for row in files))
    ]
