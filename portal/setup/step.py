"""Base class for setup wizard steps."""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

from django import forms

from catalog.permissions import Permission
from catalog.views.preview import Preview
from portal.change_requests.step_notice import NextStep
from portal.setup.state import SetupState


@dataclass(frozen=True)
class StepProgress:
    """The status of a step.

    Attributes:
        messages: Descriptions of the current configuration or of what is missing.
        next_step: The next step of the first change request, as shown on its page.
        links: ``(url, label)`` pairs for continuing the step.
        is_pending: Whether the status is expected to change, so the page should poll.
        is_optional: Whether the setup continues without this step.
        code: Text to copy, which the last message introduces.
    """

    is_done: bool = False
    messages: Sequence[str] = ()
    next_step: NextStep | None = None
    links: Sequence[tuple[str, str]] = ()
    is_pending: bool = False
    is_optional: bool = False
    code: str = ""


@dataclass(frozen=True)
class OneTimeResult:
    """Template context that is shown only once, such as a new token."""

    context: Mapping[str, Any]
    message: str = ""


class SetupStep(ABC):
    """A step of the setup wizard.

    Attributes:
        name: The URL slug.
        position: The display order.
        edit_label: The label that reopens the form after the step is complete.
        required_permission: The permission needed to complete the step.
    """

    name: ClassVar[str]
    position: ClassVar[int]
    title: ClassVar[str]
    lead: ClassVar[str]
    submit_label: ClassVar[str] = ""
    edit_label: ClassVar[str] = "Edit"
    required_permission: ClassVar[Permission] = Permission.MANAGE_PROJECT

    def is_shown(self, state: SetupState) -> bool:
        return True

    @abstractmethod
    def get_progress(self, state: SetupState) -> StepProgress:
        """Return the step's status."""

    def get_form(self, state: SetupState, data: Any = None) -> forms.Form | None:
        """Return the step's form with default values, or None if no input is needed."""
        return None

    def build_preview(self, state: SetupState, fields: dict[str, Any]) -> Preview | None:
        """Return a preview if the user must confirm the form's result."""
        return None

    def submit(self, state: SetupState, fields: dict[str, Any]) -> str | OneTimeResult:
        """Apply the form through the regular actions.

        Raises:
            DomainError: An action rejected the input.
        """
        raise NotImplementedError
