"""Link messages and external tickets to their change request."""

from integrations.calling import Refused
from integrations.notifications.message import Message
from releases.models import ChangeRequest


def request_of(message: Message) -> ChangeRequest:
    """Load the message's change request.

    Raises:
        PermanentError: the message is not about a change request.
    """
    number = message.thread.removeprefix("CR-")
    related = ChangeRequest.objects.select_related("project", "environment", "release")
    request = related.filter(pk=int(number)).first() if number.isdecimal() else None
    if request is None:
        raise Refused("The message is not about a change request, so it has no ticket.")
    return request


def name_of(request: ChangeRequest) -> str:
    """Return the ID under which external systems store the change request."""
    return f"gatehouse:{request.label}"
