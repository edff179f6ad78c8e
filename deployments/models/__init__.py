"""Models for targets, deployments and observations."""

from deployments.models.configuration import ConfigurationBaseline, FindingDiff
from deployments.models.deployment import (
    OPEN_STEPS,
    UNFINISHED,
    Deployment,
    DeploymentState,
    DeploymentStep,
    StepState,
    StepType,
)
from deployments.models.dispatch import Dispatch
from deployments.models.inventory import (
    EnvironmentSummary,
    EnvironmentVulnerability,
    InventoryEntry,
    RunningReport,
)
from deployments.models.model_binding import ModelBinding, ReferenceForm
from deployments.models.observation import Snapshot, Watcher
from deployments.models.snapshot_source import SnapshotSource
from deployments.models.stop import Stop
from deployments.models.target import Cluster, ReviewedOverlap, Target, WorkloadBinding
from deployments.models.target_test import ConnectionTestResult, TargetTest

# Alias for executors written against version 0.2.
StepVerb = StepType

__all__ = [
    "OPEN_STEPS",
    "UNFINISHED",
    "Cluster",
    "ConfigurationBaseline",
    "ConnectionTestResult",
    "Deployment",
    "DeploymentState",
    "DeploymentStep",
    "Dispatch",
    "EnvironmentSummary",
    "EnvironmentVulnerability",
    "FindingDiff",
    "InventoryEntry",
    "ModelBinding",
    "ReferenceForm",
    "ReviewedOverlap",
    "RunningReport",
    "Snapshot",
    "SnapshotSource",
    "StepState",
    "StepType",
    "StepVerb",
    "Stop",
    "Target",
    "TargetTest",
    "Watcher",
    "WorkloadBinding",
]
