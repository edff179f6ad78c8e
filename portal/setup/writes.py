"""Apply a form's writes, some of which can need a second person."""

from collections.abc import Callable, Iterable

from django.utils.text import capfirst

from catalog.models import User
from catalog.protection.errors import ApprovalRequired

Write = Callable[..., object]
"""An action that lacks only ``by``."""


def apply_writes(writes: Iterable[Write], *, by: User) -> list[str]:
    """Return a message for each write that became a proposal. The others continue."""
    messages = []
    for write in writes:
        try:
            write(by=by)
        except ApprovalRequired as required:
            change = required.config_change
            messages.append(f"{capfirst(str(change))} waits for a second person: {change.summary}.")
    return messages
