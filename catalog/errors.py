"""Domain errors. ``portal/api/errors.py`` maps them to HTTP status codes."""

from common.errors import DomainError as DomainError
from common.errors import InvalidInput as InvalidInput


class NotPermitted(DomainError):
    """The user can see the object but lacks permission for the action."""

    code = "not_permitted"


class NotFound(DomainError):
    """The object does not exist or the user cannot see it. The two cases are indistinguishable on purpose."""

    code = "not_found"


class Conflict(DomainError):
    """The request conflicts with existing data."""

    code = "conflict"


class Unavailable(DomainError):
    """A required service is unavailable. Nothing was changed."""

    code = "unavailable"


class UnderLegalHold(Conflict):
    """A legal hold prevents the action."""

    code = "held"


class AlreadyExists(Conflict):
    """An object with the same name already exists."""

    code = "already_exists"


class DigestConflict(Conflict):
    """The version label is already registered with a different digest. Labels cannot be reassigned."""

    code = "digest_conflict"


class InvalidState(DomainError):
    """The action is not allowed in the object's current state."""

    code = "wrong_moment"
