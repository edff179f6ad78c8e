"""Discovers the retraining triggers: the ``TRIGGERS`` of each module in this package."""

from typing import Final

from common.plugins import load_modules
from models_registry.clients import triggers
from models_registry.clients.triggers.base import Trigger

TRAINING_TOOLS: Final[dict[str, Trigger]] = {
    kind: trigger
    for module in load_modules(triggers)
    for kind, trigger in getattr(module, "TRIGGERS", {}).items()
}
