"""The states of a release train."""

from typing import Final

from django.db.models import TextChoices

from releases.states import FINAL_STATES, ChangeRequestState


class TrainState(TextChoices):
    """Only a running train lets its members start."""

    RUNNING = "running", "Running"
    PAUSED = "paused", "Paused"
    STOPPED = "stopped", "Stopped"
    COMPLETED = "completed", "Completed"
    CANCELED = "canceled", "Canceled"
    ROLLING_BACK = "rolling_back", "Rolling back"
    ROLLBACK_STOPPED = "rollback_stopped", "Rollback stopped"
    ROLLED_BACK = "rolled_back", "Rolled back"


FORWARD_STATES: Final = (TrainState.RUNNING, TrainState.PAUSED, TrainState.STOPPED)
"""The train may still deploy its remaining stages."""

MONITORED_STATES: Final = (TrainState.RUNNING, TrainState.PAUSED, TrainState.ROLLING_BACK)
"""The periodic sweep checks and advances the train."""

FINISHED_STATES: Final = (TrainState.COMPLETED, TrainState.CANCELED, TrainState.ROLLED_BACK)

ROLLBACK_START_STATES: Final = (
    *FORWARD_STATES,
    TrainState.COMPLETED,
    TrainState.CANCELED,
    TrainState.ROLLBACK_STOPPED,
)
"""A user can start or restart the rollback."""

FAILED_MEMBER_STATES: Final = FINAL_STATES - {ChangeRequestState.DEPLOYED}
"""A member in one of these states stops its train."""
