"""Permission checks for managing streaming destinations."""

from django.contrib.auth.models import AnonymousUser

from audit.streaming.errors import StreamingNotAllowed
from catalog.models import User
from catalog.permissions import administers


def may_stream(user: User | AnonymousUser) -> bool:
    return isinstance(user, User) and administers(user)


def ensure_may_stream(user: User | AnonymousUser) -> None:
    """Check that the user can manage streaming destinations.

    Raises:
        StreamingNotAllowed: The user is not an administrator.
    """
    if not may_stream(user):
        raise StreamingNotAllowed(
            "Only Gatehouse administrators can manage streaming destinations."
        )
