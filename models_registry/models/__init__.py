"""Database models of the model registry app."""

from common.triggers.kinds import TriggerKind
from models_registry.models.alias import AliasOrder, AliasOrderState, EnvironmentAlias
from models_registry.models.earlier_metrics import EarlierMetrics
from models_registry.models.finding import Finding, FindingKind, FindingState, Severity
from models_registry.models.hint import Hint, WebhookDelivery
from models_registry.models.plot import ModelPlot
from models_registry.models.proof import DigestProof
from models_registry.models.registered_model import RegisteredModel
from models_registry.models.registry import Registry, Sync, SyncPhase, SyncResult
from models_registry.models.retraining import (
    Origin,
    RetrainingRequest,
    RetrainingTrigger,
)
from models_registry.models.status_tags import StatusTagSync
from models_registry.models.version import DigestBasis, Intake, IntegrityOutcome, ModelVersion
from models_registry.models.voucher import Voucher

__all__ = [
    "AliasOrder",
    "AliasOrderState",
    "DigestBasis",
    "DigestProof",
    "EarlierMetrics",
    "EnvironmentAlias",
    "Finding",
    "FindingKind",
    "FindingState",
    "Hint",
    "Intake",
    "IntegrityOutcome",
    "ModelPlot",
    "ModelVersion",
    "Origin",
    "RegisteredModel",
    "Registry",
    "RetrainingRequest",
    "RetrainingTrigger",
    "Severity",
    "StatusTagSync",
    "Sync",
    "SyncPhase",
    "SyncResult",
    "TriggerKind",
    "Voucher",
    "WebhookDelivery",
]
