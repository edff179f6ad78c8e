"""Reconcile model registry tables with their audit events."""

from collections.abc import Sequence
from typing import Final

from assurance.reconciliation.catalog import in_stream
from assurance.reconciliation.compare import Population, Reconciliation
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

POPULATIONS: Final[Sequence[Reconciliation]] = [
    Population(
        "Model registries",
        lambda: in_stream(Registry.objects.all(), "model-registry"),
        [ModelEvent.REGISTRY_CREATED],
    ),
    Population(
        "Models",
        lambda: in_stream(RegisteredModel.objects.all(), "model"),
        [ModelEvent.MODEL_TAKEN_IN],
    ),
    Population(
        "Model versions",
        lambda: in_stream(ModelVersion.objects.all(), "model-version"),
        [ModelEvent.VERSION_TAKEN_IN],
    ),
    Population(
        "Model findings",
        lambda: in_stream(Finding.objects.of_models(), "model", "model_id"),
        [ModelEvent.FOUND],
    ),
    Population(
        "Resolved model findings",
        lambda: in_stream(
            Finding.objects.of_models().filter(state=FindingState.SETTLED), "model", "model_id"
        ),
        [ModelEvent.FINDING_SETTLED],
    ),
    Population(
        "Retraining triggers",
        lambda: in_stream(RetrainingTrigger.objects.all(), "retraining-trigger"),
        [RetrainingEvent.TRIGGER_CREATED],
    ),
    Population(
        "Retraining requests",
        lambda: in_stream(RetrainingRequest.objects.all(), "retraining-request"),
        [RetrainingEvent.REQUESTED, RetrainingEvent.REQUESTED_EARLY],
    ),
]
