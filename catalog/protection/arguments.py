"""Convert an action's arguments to JSON and back. Model instances are stored by primary key."""

from collections.abc import Iterable, Mapping
from dataclasses import fields, is_dataclass
from datetime import datetime
from typing import Any

from django.apps import apps
from django.db.models import Model
from django.utils.module_loading import import_string


def encode(value: Any) -> Any:
    """Return a JSON value. Every object is tagged, so user input cannot pass for a model reference."""
    if value is None or isinstance(value, str | int | float):
        return value
    if isinstance(value, Model):
        return {"model": value._meta.label, "pk": value.pk}
    if isinstance(value, datetime):
        return {"datetime": value.isoformat()}
    if is_dataclass(value):
        values = {field.name: encode(getattr(value, field.name)) for field in fields(value)}
        cls = value.__class__
        return {"dataclass": f"{cls.__module__}.{cls.__qualname__}", "fields": values}
    if isinstance(value, Mapping):
        return {"items": [[key, encode(item)] for key, item in value.items()]}
    if isinstance(value, Iterable):
        return [encode(item) for item in value]
    raise TypeError(f"Cannot store an argument of type {type(value).__name__}.")


def decode(value: Any) -> Any:
    """Return the argument, with model instances in their current state.

    Raises:
        ObjectDoesNotExist: a referenced row was deleted.
    """
    match value:
        case list():
            return [decode(item) for item in value]
        case {"model": label, "pk": pk}:
            return apps.get_model(label)._default_manager.get(pk=pk)
        case {"datetime": text}:
            return datetime.fromisoformat(text)
        case {"dataclass": path, "fields": values}:
            instance = object.__new__(import_string(path))
            for name, item in values.items():
                object.__setattr__(instance, name, decode(item))
            return instance
        case {"items": items}:
            return {key: decode(item) for key, item in items}
    return value
