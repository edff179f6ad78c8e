"""Read event data defensively.

Gatehouse writes each section as a JSON object, but a direct database insert can contain anything.
The sequencer rejects such rows, yet they stay in the table and must not break readers.
"""

import json
from collections.abc import Mapping
from typing import Any, Final

from audit.entries.depth import MAX_NESTING_DEPTH, is_too_deep

_MAX_DIGITS: Final = 18
"""Any number with this many digits fits in 64 bits."""


def get_facts_section(facts: Mapping[str, Any], name: str) -> dict[str, Any]:
    """Return a section such as ``data``, or an empty dictionary if it is missing or not an object."""
    section = facts.get(name)
    return section if isinstance(section, dict) else {}


class FactsDecoder(json.JSONDecoder):
    """Decodes an event's facts, whatever the row contains.

    Oversized integers are returned as strings, and documents nested too deeply as an empty object.
    The entry itself is unaffected.
    """

    def __init__(self) -> None:
        super().__init__(parse_int=_parse_int)

    def decode(self, s: str, *args: Any) -> Any:
        """Return the decoded value, or an empty object if it is nested too deeply."""
        try:
            value = super().decode(s, *args)
        except RecursionError:
            return {}
        may_be_deep = s.count("{") + s.count("[") > MAX_NESTING_DEPTH
        return {} if may_be_deep and is_too_deep(value) else value


def _parse_int(digits: str) -> int | str:
    return int(digits) if len(digits) <= _MAX_DIGITS else digits
