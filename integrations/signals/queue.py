"""Enqueue alert tasks. The periodic sweep picks up any that are lost."""

from typing import Final

from catalog import nudges

REACT: Final = "signals.react"


def nudge(alert_id: int) -> None:
    """Enqueue the automatic reaction to an alert."""
    nudges.nudge(REACT, alert_id)
