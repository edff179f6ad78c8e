"""Which commits of a training job are new to a model's approvers."""

from catalog.models import Artifact, Environment
from releases.contents.deployed_versions import present_in


def find_reviewed_commit(artifact: Artifact) -> str:
    """Return the job's commit of the oldest version in a protected environment; empty if it has none.

    The commit that a registry reports is not used, because its client chose it.
    """
    environments = Environment.objects.protected().filter(project=artifact.project_id)
    deployed = present_in(list(environments.values_list("pk", flat=True)), [artifact.pk])
    if not deployed or any(row.report_only for row in deployed):
        return ""
    return min((row.version for row in deployed), key=lambda version: version.pk).vouched_commit
