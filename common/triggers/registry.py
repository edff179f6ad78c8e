"""Discovers the triggers: the ``TRIGGERS`` of each module in this package."""

from typing import Final

from common import triggers
from common.plugins import load_modules
from common.triggers.base import Trigger

TOOLS: Final[dict[str, Trigger]] = {
    kind: trigger
    for module in load_modules(triggers)
    for kind, trigger in getattr(module, "TRIGGERS", {}).items()
}
