"""Resolve the finding of a manual fix. Called inside an action."""

from datetime import datetime

from deployments.executors.later_deployments import find_replacement
from deployments.findings.transitions import close_finding
from models_registry.models import Finding


def close_if_replaced(finding: Finding, environment_id: int) -> None:
    fixed_at = datetime.fromisoformat(finding.facts["fixed_at"])
    if state := find_replacement(environment_id, finding.facts["artifact"], fixed_at):
        close_finding(finding, f"CR-{state.change_request_id} replaced the fix.")
