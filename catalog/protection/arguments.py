"""Convert an action's arguments to JSON and back. Model instances are stored by primary key."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields
from datetime import datetime
from typing import Any

from django.apps import apps
from django.db.models import Model

_dataclasses: dict[str, type] = {}


def storable[T](name: str) -> Callable[[type[T]], type[T]]:
    """Allow a dataclass as an argument. ``name`` and the field names are stored, so they must not change."""

    def register(cls: type[T]) -> type[T]:
        _dataclasses[name] = cls
        return cls

    return register


def encode(value: Any) -> Any:
    """Return a JSON value. Every object is tagged, so user input cannot pass for a model reference."""
    if value is None or isinstance(value, str | int | float):
        return value
    if isinstance(value, Model):
        return {"model": value._meta.label, "pk": value.pk}
    if isinstance(value, datetime):
        return {"datetime": value.isoformat()}
    if name := next((name for name, cls in _dataclasses.items() if type(value) is cls), None):
        values = {field.name: encode(getattr(value, field.name)) for field in fields(value)}
        return {"dataclass": name, "fields": values}
    if isinstance(value, Mapping):
        return {"items": [[key, encode(item)] for key, item in value.items()]}
    if isinstance(value, Iterable):
        return [encode(item) for item in value]
    raise TypeError(f"Cannot store an argument of type {type(value).__name__}.")


def decode(value: Any) -> Any:
    """Return the argument, with model instances in their current state.

    Raises:
        ObjectDoesNotExist: a referenced row was deleted.
        LookupError: a model or dataclass no longer exists.
    """
    match value:
        case list():
            return [decode(item) for item in value]
        case {"model": label, "pk": pk}:
            return apps.get_model(label)._default_manager.get(pk=pk)
        case {"datetime": text}:
            return datetime.fromisoformat(text)
        case {"dataclass": stored_name, "fields": values}:
            # Older rows store a dotted path that ends in the name.
            return _decode_dataclass(_dataclasses[stored_name.rpartition(".")[2]], values)
        case {"items": items}:
            return {key: decode(item) for key, item in items}
    return value


def _decode_dataclass(cls: type, values: Mapping[str, Any]) -> object:
    """Set the fields in their declared order, which PostgreSQL does not keep and a diff depends on."""
    declared = [field.name for field in fields(cls) if field.name in values]
    instance: object = object.__new__(cls)
    for name in dict.fromkeys([*declared, *values]):
        object.__setattr__(instance, name, decode(values[name]))
    return instance
