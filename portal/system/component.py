"""Data types for the system status page."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import StrEnum


class ComponentStatus(StrEnum):
    """The health of a component."""

    GOOD = "good"
    NOTICE = "notice"
    """Working, but an administrator should review it. Does not trigger alerts."""
    BAD = "bad"
    UNKNOWN = "unknown"
    """The check could not determine the status."""


@dataclass(frozen=True, kw_only=True)
class Component:
    """The result of checking one component.

    Attributes:
        name: The display name.
        status: The component's health.
        message: The component's purpose, or its last error.
        next_step: How to fix the problem.
        url: A page with details or the relevant settings.
    """

    name: str
    status: ComponentStatus
    message: str = ""
    next_step: str = ""
    url: str = ""


@dataclass(frozen=True, kw_only=True)
class ComponentGroup:
    """A section of the status page.

    Attributes:
        title: The heading.
        position: The display order.
        check: Checks the components, in a constant number of queries.
        empty_message: Shown if there are no components.
    """

    title: str
    position: int
    check: Callable[[], Iterable[Component]]
    empty_message: str = ""
