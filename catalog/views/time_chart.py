"""The data of a chart with a time axis, for ``components/chart.html`` and ``charts.js``."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

import orjson
from django.utils import timezone


@dataclass(frozen=True, kw_only=True)
class ChartPoint:
    """A point of a chart, and a row of its data table.

    Attributes:
        value: None if there is no data at this time.
        label: The formatted time or period.
        text: The formatted value.
        url: The page that opens when the point is clicked.
    """

    at: datetime
    value: float | None
    label: str
    text: str
    url: str = ""


@dataclass(frozen=True, kw_only=True)
class TimeChart:
    """A chart of one series.

    Attributes:
        style: ``bars``, ``line``, or ``steps`` for values that hold until the next point or marker.
        unit: ``count``, ``percent`` (of a share from 0 to 1), ``seconds`` or ``number``.
        points: Oldest first.
        caption: What a point represents.
        reference: The value of the previous period, drawn as a horizontal line.
        markers: Labeled vertical lines.
        until: Extends the time axis.
    """

    title: str
    style: str
    unit: str
    points: Sequence[ChartPoint]
    caption: str
    reference: float | None = None
    markers: Sequence[tuple[datetime, str]] = ()
    until: datetime | None = None

    @property
    def json(self) -> str:
        """The input of ``charts.js``, with times in seconds since the epoch."""
        document = {
            "style": self.style,
            "unit": self.unit,
            "zone": timezone.get_current_timezone_name(),
            "points": [{**vars(point), "at": point.at.timestamp()} for point in self.points],
            "reference": self.reference,
            "markers": [{"at": at.timestamp(), "label": label} for at, label in self.markers],
            "until": self.until and self.until.timestamp(),
        }
        return orjson.dumps(document).decode()
