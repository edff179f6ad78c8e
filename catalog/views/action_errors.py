"""Map action errors to form errors and HTTP status codes."""

from http import HTTPStatus
from typing import Final

from django import forms

from audit.errors import InvalidAuditEvent
from catalog.errors import Conflict, DomainError, InvalidInput, InvalidState, NotFound, Unavailable

ACTION_ERRORS: Final = (DomainError, InvalidAuditEvent)
"""The errors that a page catches around an action. Any other exception is a bug and returns 500."""

_STATUS_BY_ERROR: Final[tuple[tuple[type[Exception], HTTPStatus], ...]] = (
    # Invalid input returns 422, which htmx swaps into the page.
    (InvalidInput, HTTPStatus.UNPROCESSABLE_ENTITY),
    (InvalidAuditEvent, HTTPStatus.UNPROCESSABLE_ENTITY),
    (NotFound, HTTPStatus.NOT_FOUND),
    (Conflict, HTTPStatus.CONFLICT),
    (InvalidState, HTTPStatus.CONFLICT),
    (Unavailable, HTTPStatus.SERVICE_UNAVAILABLE),
)


def get_error_status(error: DomainError | InvalidAuditEvent) -> HTTPStatus:
    """Return the HTTP status for the error. Errors that are not listed count as permission errors."""
    statuses = (
        status for error_class, status in _STATUS_BY_ERROR if isinstance(error, error_class)
    )
    return next(statuses, HTTPStatus.FORBIDDEN)


def add_errors_to_form(form: forms.Form, error: DomainError | InvalidAuditEvent) -> HTTPStatus:
    """Add the error's messages to the matching form fields or as non-field errors, and return its status."""
    field_errors = error.fields if isinstance(error, DomainError) else {}
    form_errors = {name: messages for name, messages in field_errors.items() if name in form.fields}
    for name, field_messages in form_errors.items():
        form.add_error(name, field_messages)
    non_field_errors = [
        message
        for name, messages in field_errors.items()
        if name not in form_errors
        for message in messages
    ]
    if non_field_errors or not form_errors:
        form.add_error(None, non_field_errors or [error.message])
    return get_error_status(error)
