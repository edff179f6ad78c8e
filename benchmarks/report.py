"""Format benchmark results as a table and save them as JSON."""

import json
import os
import platform
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from pathlib import Path

RESULTS_PATH = Path(__file__).resolve().parent / "results" / "latest.json"


@dataclass(frozen=True)
class Row:
    """A row of the results table. ``at_least`` or ``at_most`` sets an optional goal for ``ratio``."""

    what: str
    baseline: str
    ours: str
    ratio: float
    at_least: float | None = None
    at_most: float | None = None

    @property
    def goal(self) -> str:
        """The goal, formatted for the table."""
        if self.at_least is not None:
            return f"≥ {self.at_least:g}"
        return f"≤ {self.at_most:g}" if self.at_most is not None else ""

    @property
    def met(self) -> bool | None:
        """Whether the goal was met, or None if there is no goal."""
        if self.at_least is not None:
            return self.ratio >= self.at_least
        return self.ratio <= self.at_most if self.at_most is not None else None


_HEADERS = ("what", "baseline", "ours", "ratio", "goal", "met")


def format_table(rows: Sequence[Row]) -> str:
    """Return the rows as a Markdown table."""
    met_labels = {True: "yes", False: "no", None: ""}
    cells = [
        (row.what, row.baseline, row.ours, f"{row.ratio:.2f}", row.goal, met_labels[row.met])
        for row in rows
    ]
    widths = [
        max(len(line[column]) for line in [_HEADERS, *cells]) for column in range(len(_HEADERS))
    ]
    rule = tuple("-" * width for width in widths)
    lines = [_HEADERS, rule, *cells]
    return "\n".join(
        "| "
        + " | ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True))
        + " |"
        for line in lines
    )


def save_results(rows: Sequence[Row], *, quick: bool) -> Path:
    """Write benchmarks/results/latest.json and return its path."""
    RESULTS_PATH.parent.mkdir(exist_ok=True)
    document = {
        "at": datetime.now(UTC).isoformat(timespec="seconds"),
        "quick": quick,
        "python": platform.python_version(),
        "processors": os.cpu_count(),
        "load": os.getloadavg()[0],
        "rows": [asdict(row) | {"goal": row.goal, "met": row.met} for row in rows],
    }
    RESULTS_PATH.write_text(json.dumps(document, indent=2, ensure_ascii=False) + "\n")
    return RESULTS_PATH
