"""Password validation."""

from django.contrib.auth.password_validation import validate_password
from django.core.exceptions import ValidationError

from catalog.db.validation import check_text
from catalog.errors import InvalidInput
from catalog.models import User

MAX_PASSWORD_LENGTH = 128
"""Limits the time spent on hashing."""

TEMPORARY_PASSWORD_MESSAGE = (
    "Your password is temporary. Change it at /accounts/password/change/ first."  # noqa: S105 -- an error message
)


def check_password_strength(password: str, person: User) -> None:
    """Raise ``InvalidInput`` if the password is too weak for this user or is not valid text."""
    check_text("password", password, max_length=MAX_PASSWORD_LENGTH)
    try:
        validate_password(password, person)
    except ValidationError as error:
        raise InvalidInput(" ".join(error.messages), fields={"password": error.messages}) from error
