"""Alerts from any JSON webhook, with user-configured field paths."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from integrations.signals.errors import SignalRefused
from integrations.signals.source import (
    Body,
    Heard,
    Source,
    moment_of,
    severity_of,
    texts,
)

_OVER: Final = "resolved, ok, recovered, closed, normal, passed"


class Mapped(Source):
    """Fields are located by dotted paths, such as ``monitor.status`` or ``alerts.0.id``."""

    name = "mapping"
    title = "Generic JSON webhook"
    help = "Send POST requests to {address} with the header Authorization: Bearer TOKEN."
    needs = {
        "key": "the alert's unique ID, such as monitor.id",
        "state": "the alert's state, such as monitor.status",
    }
    takes = {
        "items": (
            "a list of alerts in the payload, such as alerts; other paths are then relative to "
            "each item"
        ),
        "closed": f"state values that mean resolved; default: {_OVER}",
        "title": "the alert's title, such as monitor.name",
        "severity": "the alert's severity",
        "link": "a URL that shows the alert",
        "labels": "an object with gatehouse_project and gatehouse_environment, or namespace",
        "started": "the time when the alert started",
    }

    def read(self, body: Body, mapping: Mapping[str, str]) -> Sequence[Heard]:
        """Extract the alerts using the mapping."""
        items = at(body, mapping["items"]) if mapping.get("items") else [body]
        if not isinstance(items, list):
            raise SignalRefused(f"The payload has no list at {mapping['items']}.")
        return [self._heard(item, mapping) for item in items]

    @staticmethod
    def _heard(item: Any, mapping: Mapping[str, str]) -> Heard:
        values = {name: at(item, path) for name, path in mapping.items() if name != "closed"}
        for name in ("key", "state"):
            if values.get(name) in (None, "") or isinstance(values[name], dict | list):
                raise SignalRefused(f"The payload has no {name} at {mapping[name]}.")
        resolved_states = (mapping.get("closed") or _OVER).lower().replace(",", " ").split()
        return Heard(
            key=str(values["key"]),
            is_open=str(values["state"]).strip().lower() not in resolved_states,
            title=str(values.get("title") or values["key"]),
            severity=severity_of(values.get("severity")),
            link=str(values.get("link") or ""),
            labels=texts(values.get("labels")),
            at=moment_of(values.get("started")),
        )


def at(body: Any, path: str) -> Any:
    """Follow a dotted path through lists and objects. Return None if it does not exist."""
    value = body
    for segment in path.split("."):
        if isinstance(value, Mapping):
            value = value.get(segment)
        elif isinstance(value, list) and segment.isdecimal() and int(segment) < len(value):
            value = value[int(segment)]
        else:
            return None
    return value


SOURCE: Final = Mapped()
