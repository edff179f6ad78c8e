"""Reconcile model registry tables with their audit events."""

from collections.abc import Sequence
from typing import Final

from assurance.reconciliation.catalog import select_streams
from assurance.reconciliation.compare import ReconciliationCheck, RowCountCheck
from models_registry.audit_events import ModelEvent, RetrainingEvent
from models_registry.models import (
    Finding,
    FindingState,
    ModelVersion,
    RegisteredModel,
    Registry,
    RetrainingRequest,
    RetrainingTrigger,
)

RECONCILIATION_CHECKS: Final[Sequence[ReconciliationCheck]] = [
    RowCountCheck(
        "Model registries",
        lambda: select_streams(Registry.objects.all(), "model-registry"),
        [ModelEvent.REGISTRY_CREATED],
    ),
    RowCountCheck(
        "Models",
        lambda: select_streams(RegisteredModel.objects.all(), "model"),
        [ModelEvent.MODEL_TAKEN_IN],
    ),
    RowCountCheck(
        "Model versions",
        lambda: select_streams(ModelVersion.objects.all(), "model-version"),
        [ModelEvent.VERSION_TAKEN_IN],
    ),
    RowCountCheck(
        "Model findings",
        lambda: select_streams(Finding.objects.for_models(), "model", "model_id"),
        [ModelEvent.FOUND],
    ),
    RowCountCheck(
        "Resolved model findings",
        lambda: select_streams(
            Finding.objects.for_models().filter(state=FindingState.SETTLED), "model", "model_id"
        ),
        [ModelEvent.FINDING_SETTLED],
    ),
    RowCountCheck(
        "Retraining triggers",
        lambda: select_streams(RetrainingTrigger.objects.all(), "retraining-trigger"),
        [RetrainingEvent.TRIGGER_CREATED],
    ),
    RowCountCheck(
        "Retraining requests",
        lambda: select_streams(RetrainingRequest.objects.all(), "retraining-request"),
        [RetrainingEvent.REQUESTED, RetrainingEvent.REQUESTED_EARLY],
    ),
]
