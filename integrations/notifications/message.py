"""Channel-independent notification content."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from audit.models import Event
from audit.parts import get_facts_section
from releases.models import ChangeRequest


@dataclass(frozen=True)
class EventContext:
    """An audit event with the current state of its subject.

    Attributes:
        event: the audit event.
        request: the event's change request, if any.
        personal_data: the event's names and free text, unless erased.
    """

    event: Event
    request: ChangeRequest | None = None
    personal_data: Mapping[str, str] = field(default_factory=dict)

    @property
    def data(self) -> Mapping[str, Any]:
        return get_facts_section(self.event.facts, "data")

    @property
    def environment_id(self) -> int | None:
        """The ID of the event's environment, if any."""
        if self.request:
            return self.request.environment_id
        subject = get_facts_section(self.event.facts, "object")
        number = subject.get("id")
        return number if subject.get("type") == "environment" and isinstance(number, int) else None

    @property
    def subject(self) -> str:
        """The label of the event's subject, such as ``CR-12``."""
        return str(get_facts_section(self.event.facts, "object").get("label", self.event.stream))


@dataclass(frozen=True)
class Message:
    """A plain-text notification. Each channel applies its own escaping.

    Attributes:
        id: unchanged across retries.
        kind: the name of the notification type.
        title: one line.
        text: one or two sentences.
        facts: label and value pairs, most important first.
        url: the page that the message links to.
        action: the link's label. A link never approves anything.
        thread: shared by messages about the same subject.
        at: when the event happened.
        payload: machine-readable content without personal data.
        needs_action: copied from the notification type when the message is sent.
    """

    id: str
    kind: str
    title: str
    text: str
    url: str
    at: datetime
    facts: tuple[tuple[str, str], ...] = ()
    action: str = "Open"
    thread: str = ""
    project: str = ""
    payload: Mapping[str, Any] = field(default_factory=dict)
    needs_action: bool = False
