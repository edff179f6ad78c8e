"""Enqueue this app's tasks after commit. The periodic sweep recovers lost messages."""

from catalog import nudges

CONFIRM = "models_registry.confirm"
SYNC = "models_registry.sync"
LOOK_AT_HINTS = "models_registry.look_at_hints"
READ_FILES = "models_registry.read_files"
SEE_TO_RETRAINING = "models_registry.see_to_retraining"
SET_ALIASES = "models_registry.set_aliases"

STALE_AFTER = 60
"""Older messages are redundant, because the sweep has enqueued the task again."""


def nudge_sync(registry_id: int) -> None:
    nudges.nudge(SYNC, registry_id, expires=STALE_AFTER)


def nudge_hints(registry_id: int) -> None:
    nudges.nudge(LOOK_AT_HINTS, registry_id, expires=STALE_AFTER)


def nudge_confirmation(version_id: int) -> None:
    nudges.nudge(CONFIRM, version_id, expires=STALE_AFTER)


def nudge_files(registry_id: int) -> None:
    nudges.nudge(READ_FILES, registry_id, expires=STALE_AFTER)


def nudge_alias_orders(registry_id: int) -> None:
    nudges.nudge(SET_ALIASES, registry_id, expires=STALE_AFTER)


def nudge_retraining(request_id: int) -> None:
    nudges.nudge(SEE_TO_RETRAINING, request_id, expires=STALE_AFTER)
