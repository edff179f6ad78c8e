"""Gate presets: predefined gates that users select in the policy editor."""

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, TypeAlias

from common.canonical import Json

PresetParameter: TypeAlias = int | str | tuple[str, ...]
"""A preset parameter: a number, a string or a list of names (entered comma-separated)."""
_PLACEHOLDER: Final = re.compile(r"\{([a-z_]+)\}")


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
    asks: Mapping[str, PresetParameter] = field(default_factory=dict)
    more: Mapping[str, Json] = field(default_factory=dict)

    def build_gate(self, kind: str, user_input: Mapping[str, str]) -> dict[str, Json]:
        """Build the gate definition for a policy from the user's input.

        Raises:
            ValueError: a numeric parameter is not an integer. The message is shown to the user.
        """
        values = {
            name: _parse_parameter(name, user_input.get(name), default)
            for name, default in self.asks.items()
        }
        gate: dict[str, Json] = {"name": self.name, "title": self.format_title(values)}
        if "licenses" not in self.more:
            gate["evidence"] = kind
        if self.expression:
            gate["expression"] = _PLACEHOLDER.sub(
                lambda match: json.dumps(values[match[1]]), self.expression
            )
        return {
            **gate,
            **{name: _fill_placeholders(value, values) for name, value in self.more.items()},
        }

    def format_title(self, values: Mapping[str, PresetParameter] | None = None) -> str:
        """Return the title with its placeholders filled in."""
        parameters = values or self.asks
        return _PLACEHOLDER.sub(lambda match: _format_parameter(parameters[match[1]]), self.title)[
            :100
        ]


def _parse_parameter(
    name: str, user_input: str | None, default: PresetParameter
) -> PresetParameter:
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


def _format_parameter(value: PresetParameter) -> str:
    return ", ".join(value) if isinstance(value, tuple) else str(value)


def _fill_placeholders(value: Json, values: Mapping[str, PresetParameter]) -> Json:
    """Replace the placeholders in a gate field, recursively."""
    if isinstance(value, Mapping):
        return {name: _fill_placeholders(item, values) for name, item in value.items()}
    if isinstance(value, list):
        return [_fill_placeholders(item, values) for item in value]
    if isinstance(value, str) and (match := _PLACEHOLDER.fullmatch(value)):
        parameter = values[match[1]]
        return list(parameter) if isinstance(parameter, tuple) else parameter
    return value
