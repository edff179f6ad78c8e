"""Find the gates of a policy that would check nothing in a project."""

from collections.abc import Collection

from catalog.models import Artifact, Project
from releases.changes.list_rows import join_first
from releases.policy.document import Policy


def describe_unmatched_gates(
    policy: Policy, project: Project, artifacts: Collection[Artifact]
) -> list[str]:
    """Return a warning for each such gate. A project without artifacts gets none."""
    names = join_first(sorted(f"{artifact.name} ({artifact.kind})" for artifact in artifacts))
    return [
        f"The gate {gate.name} matches none of the artifacts of {project.slug}: {names}. It checks "
        "nothing until its applies_to includes one."
        for gate in policy.gates
        if artifacts and not any(gate.applies_to.covers(row.name, row.kind) for row in artifacts)
    ]
