"""Uniqueness checks and audit data for a destination's configuration."""

from typing import Any

from audit.streaming.errors import StreamingRefused
from audit.streaming.models import CONFIGURED, Destination
from audit.streaming.wanted import Wanted


def refuse_taken(config: Wanted, *, but: int | None = None) -> None:
    """Check that no other destination uses the same name or file.

    Raises:
        StreamingRefused: The name or file is taken.
    """
    others = Destination.objects.all() if but is None else Destination.objects.exclude(pk=but)
    if others.filter(name=config.name).exists():
        raise StreamingRefused("A destination with this name already exists.", field="name")
    if config.file_name and others.filter(file_name=config.file_name).exists():
        raise StreamingRefused(
            "Another destination already writes to this file.", field="file_name"
        )


def facts_of(destination: Destination) -> dict[str, Any]:
    """Return the configuration for an audit event, without the URL path, which may be secret."""
    facts = {name: getattr(destination, name) for name in CONFIGURED if name != "url"}
    return {**facts, "place": destination.place}
