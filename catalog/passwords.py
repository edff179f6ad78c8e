"""Password validation."""

from django.contrib.auth.password_validation import validate_password
from django.core.exceptions import ValidationError

from catalog.errors import InvalidInput
from catalog.models import User
from catalog.validation import check_text

LONGEST = 128
"""Limits the time spent on hashing."""

TEMPORARY_PASSWORD = "Your password is temporary. Change it at /accounts/password/change/ first."  # noqa: S105 -- an error message


def check_password(password: str, person: User) -> None:
    """Raise ``InvalidInput`` if the password is too weak for this user or is not valid text."""
    check_text("password", password, longest=LONGEST)
    try:
        validate_password(password, person)
    except ValidationError as error:
        raise InvalidInput(" ".join(error.messages), fields={"password": error.messages}) from error
