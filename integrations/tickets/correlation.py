"""Link messages and external tickets to their change request."""

from integrations.notifications.message import Message
from integrations.outbound.client import PermanentError
from releases.models import ChangeRequest


def get_message_change_request(message: Message) -> ChangeRequest:
    """Load the message's change request.

    Raises:
        PermanentError: the message is not about a change request.
    """
    number = message.thread.removeprefix("CR-")
    related = ChangeRequest.objects.select_related("project", "environment", "release")
    request = related.filter(pk=int(number)).first() if number.isdecimal() else None
    if request is None:
        raise PermanentError("The message is not about a change request, so it has no ticket.")
    return request


def get_correlation_id(request: ChangeRequest) -> str:
    """Return the ID under which external systems store the change request."""
    return f"gatehouse:{request.label}"
