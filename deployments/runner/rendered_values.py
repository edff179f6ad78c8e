"""Which Helm values a request changes, and which of them have no effect."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from deployments.rendering import Rendering
from deployments.rendering.chart_values import Values
from deployments.rendering.comparison import Objects, printable
from deployments.rendering.ignored_values import KeyPath, find_ignored_values, flatten_values
from deployments.runner.rendered_images import list_some
from report_formats.kinds.manifest_diff import MAX_LISTED_OBJECTS


@dataclass
class ValueChanges:
    """The keys of the values that a request sets or unsets.

    Attributes:
        unchecked: not checked for an effect, because of the limits.
        invisible: without an effect, except perhaps on a field that differs in each render.
    """

    changed: list[KeyPath]
    unset: list[KeyPath]
    ignored: list[KeyPath] = field(default_factory=list)
    unchecked: list[KeyPath] = field(default_factory=list)
    invisible: list[KeyPath] = field(default_factory=list)

    @classmethod
    def compare(cls, rendering: Rendering, previous: Values, values: Values) -> ValueChanges:
        old, new = (flatten_values(rendering.pin(side)) for side in (previous, values))
        changed = [key for key in new if key not in old or old[key] != new[key]]
        return cls(changed, [key for key in old if key not in new])

    def check_effects(
        self,
        values: Values,
        expected: Objects,
        render: Callable[[Values], Objects],
        *,
        has_random_fields: bool,
    ) -> None:
        flat = flatten_values(values)
        keys = [key for key in self.changed if flat.get(key) is not None]
        ignored, self.unchecked = find_ignored_values(values, keys, expected, render)
        self.ignored, self.invisible = ([], ignored) if has_random_fields else (ignored, [])

    def list_warnings(self) -> Iterator[str]:
        for keys, message in (
            (self.ignored, "The chart ignores these values"),
            (self.invisible, "These values are ignored, or change only generated fields"),
            (self.unset, "These deployed values are no longer set"),
            (
                self.unchecked,
                "These values were not checked for an effect, because too many changed",
            ),
        ):
            if keys:
                yield f"{message}: {list_some(format_keys(keys, len(keys)))}."


def format_keys(keys: list[KeyPath], limit: int = MAX_LISTED_OBJECTS) -> list[str]:
    return [printable(".".join(map(str, key))) for key in keys[:limit]]
