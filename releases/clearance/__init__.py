"""Clearance: the one decision that a change request may be deployed right now."""

from releases.clearance.check import PreDeploymentCheckResult, run_pre_deployment_check

__all__ = ["PreDeploymentCheckResult", "run_pre_deployment_check"]
