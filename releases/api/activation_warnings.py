"""The warnings in the response to an activation of a policy or baseline."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from catalog.protection.errors import ApprovalRequired

WARNINGS_HELP: Final = (
    "Where the rules lack approvers, one person's commit would block a change, or a name "
    "matches nothing."
)


@contextmanager
def add_warnings_to_proposal(warnings: list[str]) -> Iterator[None]:
    """Return the warnings also if the activation waits for a second person."""
    try:
        yield
    except ApprovalRequired as required:
        if warnings:
            required.extra = {**required.extra, "warnings": warnings}
        raise
