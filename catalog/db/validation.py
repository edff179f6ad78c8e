"""Validate input against model fields and raise ``InvalidInput``."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from django.core.exceptions import ValidationError
from django.db import IntegrityError, models, transaction
from psycopg.errors import UniqueViolation

from catalog.errors import AlreadyExists, InvalidInput

FieldErrors = dict[str, list[str]]


def check_fields(row: models.Model, *names: str) -> None:
    """Validate and clean the named fields of a model instance.

    Raises:
        InvalidInput: with the errors of all invalid fields.
    """
    raise_if_errors(collect_field_errors(row, *names))


def collect_field_errors(row: models.Model, *names: str) -> FieldErrors:
    """Return the errors of the named fields, and store the cleaned values of the valid ones."""
    errors: FieldErrors = {}
    for name in names:
        value = getattr(row, name)
        field = row._meta.get_field(name)
        if not isinstance(field, models.Field):
            raise TypeError(f"{name} is not a concrete field of {row._meta.label}.")
        messages = _find_type_errors(field, value) or _find_character_errors(value)
        if not messages:
            messages = _clean_field(field, value, row)
        if messages:
            errors[name] = messages
    return errors


def raise_if_errors(errors: Mapping[str, list[str]]) -> None:
    """Raise ``InvalidInput`` if there are any errors."""
    if errors:
        message = " ".join(f"{name}: {' '.join(messages)}" for name, messages in errors.items())
        raise InvalidInput(message, fields=dict(errors))


def check_text(field: str, value: object, *, max_length: int) -> str:
    """Return the value if it is a string that the database can store.

    Raises:
        InvalidInput: the value is not a string, is too long, or contains invalid characters.
    """
    raise_if_errors(collect_text_errors(field, value, max_length=max_length))
    return str(value)


def collect_text_errors(field: str, value: object, *, max_length: int) -> FieldErrors:
    """Return the errors that prevent storing the value as text, keyed by the field name."""
    if not isinstance(value, str):
        return {field: [f"Expected text, but got {_describe_type(value)}."]}
    messages = _find_character_errors(value)
    if len(value) > max_length:
        messages.append(f"Use at most {max_length} characters (this value has {len(value)}).")
    return {field: messages} if messages else {}


def check_reason(reason: Any, *, required_message: str, max_length: int = 2000) -> str:
    """Return the stripped reason for an action.

    Raises:
        InvalidInput: the reason is empty (with ``required_message``), not text, or too long.
    """
    stripped = check_text("reason", reason, max_length=max_length).strip()
    if not stripped:
        raise InvalidInput.for_field("reason", required_message)
    return stripped


def run_validator(validator: Callable[[Any], None], field: str, value: object) -> None:
    """Run a Django validator and convert its error to ``InvalidInput``."""
    try:
        validator(value)
    except ValidationError as error:
        raise_if_errors({field: list(error.messages)})


@contextmanager
def reject_duplicates(field: str, message: str) -> Iterator[None]:
    """Convert a unique constraint violation to ``AlreadyExists``. Safe under concurrent inserts."""
    try:
        with transaction.atomic():
            yield
    except IntegrityError as error:
        if isinstance(error.__cause__, UniqueViolation):
            raise AlreadyExists(message, fields={field: [message]}) from error
        raise


def apply_changes(row: models.Model, values: Mapping[str, Any]) -> dict[str, list[Any]]:
    """Set and validate the given values, skipping None, and return ``{field: [before, after]}``.

    Raises:
        InvalidInput: a value is invalid. Discard the instance in that case.
    """
    changed = {
        name: [getattr(row, name), value]
        for name, value in values.items()
        if value is not None and value != getattr(row, name)
    }
    for name, (_, after) in changed.items():
        setattr(row, name, after)
    check_fields(row, *changed)
    return changed


def format_field_changes(changed: Mapping[str, list[Any]]) -> str:
    """Format the changes for an audit event."""
    return ", ".join(
        f"{name.replace('_', ' ')} from {_format_value(before)} to {_format_value(after)}"
        for name, (before, after) in changed.items()
    )


def _format_value(value: object) -> object:
    if isinstance(value, bool):
        return "on" if value else "off"
    return value or "nothing"


def _find_type_errors(field: "models.Field[Any, Any]", value: object) -> list[str]:
    if isinstance(field, models.CharField | models.TextField) and not isinstance(value, str):
        return [f"Expected text, but got {_describe_type(value)}."]
    is_integer = isinstance(value, int) and not isinstance(value, bool)
    if isinstance(field, models.IntegerField) and not is_integer:
        return [f"Expected an integer, but got {_describe_type(value)}."]
    return []


def _find_character_errors(value: object) -> list[str]:
    if not isinstance(value, str):
        return []
    if "\x00" in value:
        return ["NUL characters are not allowed."]
    if any("\ud800" <= character <= "\udfff" for character in value):
        return ["The text is not valid Unicode: it contains an unpaired surrogate."]
    return []


def _clean_field(field: "models.Field[Any, Any]", value: object, row: models.Model) -> list[str]:
    # Django enforces a TextField's max_length only in forms.
    max_length = field.max_length if isinstance(field, models.TextField) else None
    if max_length is not None and isinstance(value, str) and len(value) > max_length:
        return [f"Use at most {max_length} characters (this value has {len(value)})."]
    try:
        setattr(row, field.name, field.clean(value, row))
    except ValidationError as error:
        return list(error.messages)
    return []


def _describe_type(value: object) -> str:
    names = {
        bool: "a boolean", int: "a number", float: "a number", list: "a list", dict: "an object",
        type(None): "nothing",
    }  # fmt: skip
    return names.get(type(value), type(value).__name__)
