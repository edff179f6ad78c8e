"""Read typed settings from environment variables. Invalid values fail at startup."""

import os
from collections.abc import Sequence
from pathlib import Path

from django.core.exceptions import ImproperlyConfigured


def env_str(name: str, default: str | None = None) -> str:
    """Return the variable, or the content of the file that ``<name>_FILE`` points to.

    Raises:
        ImproperlyConfigured: Neither is set and there is no default, or the file is unreadable.
    """
    path = os.environ.get(f"{name}_FILE")
    if path:
        try:
            return Path(path).read_text(encoding="utf-8").strip()
        except OSError as error:
            raise ImproperlyConfigured(
                f"Cannot read {name}_FILE ({path}): {error.strerror}."
            ) from error
    value = os.environ.get(name, default)
    if value is None:
        raise ImproperlyConfigured(
            f"Set {name}, or set {name}_FILE to the path of a file that contains the value."
        )
    return value


def env_bool(name: str, *, default: bool) -> bool:
    """Return a boolean. Accepts ``true`` and ``false``, in any case."""
    value = env_str(name, str(default))
    if value.lower() not in {"true", "false"}:
        raise ImproperlyConfigured(f"{name} must be True or False, not {value!r}.")
    return value.lower() == "true"


def env_int(name: str, *, default: int, minimum: int | None = None) -> int:
    """Return an integer, optionally enforcing a minimum."""
    value = env_str(name, str(default))
    try:
        number = int(value)
    except ValueError as error:
        raise ImproperlyConfigured(f"{name} must be an integer, not {value!r}.") from error
    if minimum is not None and number < minimum:
        raise ImproperlyConfigured(f"{name} must be at least {minimum}, not {number}.")
    return number


def env_choice(name: str, choices: Sequence[str], *, default: str) -> str:
    """Return the value, which must be one of the choices."""
    value = env_str(name, default)
    if value not in choices:
        raise ImproperlyConfigured(f"{name} must be {' or '.join(choices)}, not {value!r}.")
    return value


def env_list(name: str, *, default: str = "") -> list[str]:
    """Split a comma-separated variable into a list."""
    return [item.strip() for item in env_str(name, default).split(",") if item.strip()]
