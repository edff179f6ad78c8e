"""Gate presets: predefined gates that users select in the policy editor."""

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, TypeAlias

from common.canonical import Json

Asked: TypeAlias = int | str | tuple[str, ...]
"""A preset parameter: a number, a string or a list of names (entered comma-separated)."""
_PLACE: Final = re.compile(r"\{([a-z_]+)\}")


@dataclass(frozen=True, slots=True)
class Preset:
    """A template for a gate.

    Attributes:
        name: the gate's name in the policy.
        title: the requirement as a sentence, with placeholders such as `{percent}`.
        expression: the gate expression, with the same placeholders; empty if `more` defines the
            check.
        asks: the default value of each placeholder.
        more: additional fields of the gate.
    """

    name: str
    title: str
    expression: str = ""
    asks: Mapping[str, Asked] = field(default_factory=dict)
    more: Mapping[str, Json] = field(default_factory=dict)

    def gate(self, kind: str, user_input: Mapping[str, str]) -> dict[str, Json]:
        """Build the gate definition for a policy from the user's input.

        Raises:
            ValueError: a numeric parameter is not an integer. The message is shown to the user.
        """
        values = {
            name: _value(name, user_input.get(name), default) for name, default in self.asks.items()
        }
        gate: dict[str, Json] = {"name": self.name, "title": self.in_words(values)}
        if "licenses" not in self.more:
            gate["evidence"] = kind
        if self.expression:
            gate["expression"] = _PLACE.sub(
                lambda match: json.dumps(values[match[1]]), self.expression
            )
        return {**gate, **{name: _filled(value, values) for name, value in self.more.items()}}

    def in_words(self, values: Mapping[str, Asked] | None = None) -> str:
        """Return the title with its placeholders filled in."""
        parameters = values or self.asks
        return _PLACE.sub(lambda match: _written(parameters[match[1]]), self.title)[:100]


def _value(name: str, user_input: str | None, default: Asked) -> Asked:
    user_input = (user_input or "").strip()
    if not user_input:
        return default
    if isinstance(default, tuple):
        return tuple(filter(None, (item.strip() for item in user_input.split(","))))
    if isinstance(default, str):
        return user_input
    try:
        return int(user_input)
    except ValueError:
        raise ValueError(
            f"{user_input[:40]} is not a valid value for {name}. Enter a whole number."
        ) from None


def _written(value: Asked) -> str:
    return ", ".join(value) if isinstance(value, tuple) else str(value)


def _filled(value: Json, values: Mapping[str, Asked]) -> Json:
    """Replace the placeholders in a gate field, recursively."""
    if isinstance(value, Mapping):
        return {name: _filled(item, values) for name, item in value.items()}
    if isinstance(value, list):
        return [_filled(item, values) for item in value]
    if isinstance(value, str) and (match := _PLACE.fullmatch(value)):
        parameter = values[match[1]]
        return list(parameter) if isinstance(parameter, tuple) else parameter
    return value
