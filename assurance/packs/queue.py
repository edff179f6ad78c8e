"""Enqueue pack builds."""

from typing import Final

from catalog import nudges

BUILD: Final = "audit.build_pack"


def nudge(pack_id: int) -> None:
    """Enqueue the build after the current transaction commits."""
    nudges.nudge(BUILD, pack_id)
