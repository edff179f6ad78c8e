"""Gate presets: predefined gates that users select in the policy editor."""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Final

from common.canonical import Json

type PresetParameter = int | Decimal | str | Sequence[str]
"""A number, a string or a list of names."""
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

    def build_gate(self, kind: str, user_input: Mapping[str, PresetParameter]) -> dict[str, Json]:
        """Build the gate definition for a policy. A parameter without a value gets its default."""
        values = {name: user_input.get(name, default) for name, default in self.asks.items()}
        gate: dict[str, Json] = {"name": self.name, "title": self.format_title(values)}
        if "licenses" not in self.more:
            gate["evidence"] = kind
        if self.expression:
            gate["expression"] = _PLACEHOLDER.sub(
                lambda match: _format_literal(values[match[1]]), self.expression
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


def _format_literal(value: PresetParameter) -> str:
    return f"{value:f}" if isinstance(value, Decimal) else json.dumps(value)


def _format_parameter(value: PresetParameter) -> str:
    return str(value) if isinstance(value, int | Decimal | str) else ", ".join(value)


def _fill_placeholders(value: Json, values: Mapping[str, PresetParameter]) -> Json:
    """Replace the placeholders in a gate field, recursively."""
    if isinstance(value, Mapping):
        return {name: _fill_placeholders(item, values) for name, item in value.items()}
    if isinstance(value, list):
        return [_fill_placeholders(item, values) for item in value]
    if isinstance(value, str) and (match := _PLACEHOLDER.fullmatch(value)):
        parameter = values[match[1]]
        if isinstance(parameter, Decimal):
            return int(parameter) if parameter == int(parameter) else f"{parameter:f}"
        return parameter if isinstance(parameter, int | str) else list(parameter)
    return value
