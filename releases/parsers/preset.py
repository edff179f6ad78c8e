"""Gates that are picked by clicking, each with the expression that it becomes."""

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, TypeAlias

from common.canonical import Json

Asked: TypeAlias = int | str | tuple[str, ...]
"""What somebody fills in: a number, a text, or names with commas between them."""
_PLACE: Final = re.compile(r"\{([a-z_]+)\}")


@dataclass(frozen=True, slots=True)
class Preset:
    """One gate.

    Attributes:
        name: what the gate is called in the policy.
        title: what it wants, as a sentence with places such as `{percent}`.
        expression: the rule, with the same places; empty where `more` has another question.
        asks: place → what stands there unless somebody writes something else.
        more: further members of the gate.
    """

    name: str
    title: str
    expression: str = ""
    asks: Mapping[str, Asked] = field(default_factory=dict)
    more: Mapping[str, Json] = field(default_factory=dict)

    def gate(self, kind: str, written: Mapping[str, str]) -> dict[str, Json]:
        """Return the gate for a policy.

        Raises:
            ValueError: a number is none; the message is a sentence.
        """
        values = {name: _value(name, written.get(name), asked) for name, asked in self.asks.items()}
        gate: dict[str, Json] = {"name": self.name, "title": self.in_words(values)}
        if "licenses" not in self.more:
            gate["evidence"] = kind
        if self.expression:
            gate["expression"] = _PLACE.sub(
                lambda found: json.dumps(values[found[1]]), self.expression
            )
        return {**gate, **{name: _filled(value, values) for name, value in self.more.items()}}

    def in_words(self, values: Mapping[str, Asked] | None = None) -> str:
        """Return the title with what was filled in."""
        said = values or self.asks
        return _PLACE.sub(lambda found: _written(said[found[1]]), self.title)[:100]


def _value(name: str, written: str | None, asked: Asked) -> Asked:
    written = (written or "").strip()
    if not written:
        return asked
    if isinstance(asked, tuple):
        return tuple(filter(None, (each.strip() for each in written.split(","))))
    if isinstance(asked, str):
        return written
    try:
        return int(written)
    except ValueError:
        raise ValueError(f"{written[:40]} is no whole number for {name}.") from None


def _written(value: Asked) -> str:
    return ", ".join(value) if isinstance(value, tuple) else str(value)


def _filled(value: Json, values: Mapping[str, Asked]) -> Json:
    """Return a member of the gate, with the places in it filled."""
    if isinstance(value, Mapping):
        return {name: _filled(each, values) for name, each in value.items()}
    if isinstance(value, list):
        return [_filled(each, values) for each in value]
    if isinstance(value, str) and (found := _PLACE.fullmatch(value)):
        filled = values[found[1]]
        return list(filled) if isinstance(filled, tuple) else filled
    return value
