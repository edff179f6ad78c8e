"""Describe what a successful deployment applied and verified."""

from collections import defaultdict

from deployments.live_state.deployed_versions import get_deployed_state
from releases.models import ChangeRequest


def describe_deployment(change_request: ChangeRequest) -> str:
    """Return the artifacts by status, such as "Compared by digest: api. Not applied: chart."; two queries."""
    deployment_id = change_request.deployments.values_list("pk", flat=True).first()
    if deployment_id is None:
        return ""
    names = defaultdict(list)
    state = get_deployed_state(
        change_request.environment_id, before=deployment_id + 1, at=change_request.deployed_at
    )
    for run in sorted(state.items, key=lambda run: run.artifact):
        if run.number == change_request.number:
            names[run.verification.label].append(run.display_name)
    return " ".join(f"{label}: {', '.join(artifacts)}." for label, artifacts in names.items())
