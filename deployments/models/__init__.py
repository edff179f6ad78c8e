"""Models for targets, deployments and observations."""

from deployments.models.deployment import (
    OPEN_STEPS,
    UNFINISHED,
    Deployment,
    DeploymentState,
    DeploymentStep,
    StepState,
    StepVerb,
)
from deployments.models.observation import Snapshot, Watcher
from deployments.models.target import Cluster, Target, WorkloadBinding
from deployments.models.target_test import TargetAnswer, TargetTest

__all__ = [
    "OPEN_STEPS",
    "UNFINISHED",
    "Cluster",
    "Deployment",
    "DeploymentState",
    "DeploymentStep",
    "Snapshot",
    "StepState",
    "StepVerb",
    "Target",
    "TargetAnswer",
    "TargetTest",
    "Watcher",
    "WorkloadBinding",
]
