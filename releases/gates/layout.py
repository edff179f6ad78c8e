"""A gate's description in the parts that a page shows separately."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final, NamedTuple, Self

LAYOUT_PARAM: Final = "layout"
"""Its key in ``GateResult.params``. The value is null for plain text, and absent up to 0.6.0."""


class GateMetric(NamedTuple):
    """A row of the table. ``note`` has the values that the actual one is compared with or made of."""

    metric: str
    actual: str
    required: str
    note: str = ""


@dataclass(frozen=True)
class GateLayout:
    """The numeric results, and the remaining text.

    Attributes:
        lists_values: whether the text lists the values with which an expression passed.
    """

    text: str = ""
    metrics: tuple[GateMetric, ...] = ()
    lists_values: bool = False

    @classmethod
    def join(cls, layouts: Iterable[GateLayout]) -> Self:
        parts = dict.fromkeys(layouts)
        return cls(
            " ".join(part.text for part in parts if part.text),
            tuple(metric for part in parts for metric in part.metrics),
            any(part.lists_values for part in parts),
        )

    @classmethod
    def parse(cls, stored: Mapping[str, Any]) -> Self:
        return cls(
            stored["text"], tuple(map(GateMetric._make, stored["metrics"])), stored["lists_values"]
        )

    def serialize(self) -> dict[str, Any]:
        return vars(self) | {"metrics": list(map(list, self.metrics))}

    def with_note(self, *, before: str = "", after: str = "") -> Self:
        """``before`` names a source, such as a report, so each row gets it too."""
        metrics = (row._replace(metric=f"{before} {row.metric}".strip()) for row in self.metrics)
        text = " ".join(filter(None, (self.text and before, self.text, after)))
        return replace(self, text=text, metrics=tuple(metrics))

    def map_texts(self, convert: Callable[[str], str]) -> Self:
        metrics = tuple(GateMetric._make(map(convert, row)) for row in self.metrics)
        return replace(self, text=convert(self.text), metrics=metrics)
