"""The log as the subject of its own events."""

from dataclasses import dataclass
from typing import Any, Final

from django.contrib.auth import get_user_model

from audit.recording.record import AuditActor

SYSTEM_USERNAME: Final = "gatehouse"


@dataclass(frozen=True)
class AuditLogSubject:
    """The subject of events about the log itself. Their stream is ``audit-log/1``."""

    audit_project: str | None = None

    @property
    def audit_stream(self) -> str:
        """The stream name, which stays the same when a new log is opened."""
        return "audit-log/1"

    @property
    def audit_object(self) -> dict[str, Any]:
        return {"type": "audit-log", "id": 1, "label": "audit log"}


def get_system_actor() -> AuditActor:
    """Return the system account, which is the actor of automatic events."""
    actor: AuditActor = get_user_model().objects.get(username=SYSTEM_USERNAME)
    return actor
