"""The base score of a CVSS 3 or CVSS 4 vector (https://www.first.org/cvss/)."""

import math
from collections.abc import Mapping
from typing import Final

_V3_WEIGHTS: Final = {
    "AV": {"N": 0.85, "A": 0.62, "L": 0.55, "P": 0.2},
    "AC": {"L": 0.77, "H": 0.44},
    "PR": {"N": 0.85, "L": 0.62, "H": 0.27},
    "UI": {"N": 0.85, "R": 0.62},
}
_V3_CHANGED_WEIGHTS: Final = _V3_WEIGHTS | {"PR": {"N": 0.85, "L": 0.68, "H": 0.5}}
_V3_IMPACTS: Final = {"H": 0.56, "L": 0.22, "N": 0.0}
_V4_LEVELS: Final = {"AV": "NALP", "PR": "NLH", "UI": "NPA", "AC": "LH", "AT": "NP"}
_V4_SCORES: Final = {
    (0, 0, 0): (10.0, 9.6, 9.3, 9.2, 7.9),
    (0, 0, 1): (9.3, 9.0, 8.8, 8.0, 6.9),
    (0, 1, 0): (9.5, 9.1, 9.2, 8.2, 7.1),
    (0, 1, 1): (9.2, 8.1, 8.4, 7.0, 6.3),
    (1, 0, 0): (9.4, 8.9, 8.6, 7.6, 6.5),
    (1, 0, 1): (8.7, 7.5, 7.2, 5.7, 5.3),
    (1, 1, 0): (9.0, 7.7, 7.4, 5.9, 5.8),
    (1, 1, 1): (7.7, 6.6, 6.1, 5.2, 2.3),
    (2, 0, 0): (8.6, 7.4, 7.2, 5.7, 4.7),
    (2, 0, 1): (7.0, 5.4, 5.3, 3.6, 2.4),
    (2, 1, 0): (7.3, 5.5, 6.1, 5.1, 2.4),
    (2, 1, 1): (5.4, 4.3, 4.6, 1.8, 1.0),
}
"""FIRST's macro vector scores by EQ1, EQ2 and EQ4 - 1, for EQ3 and EQ6 of 00, 01, 10, 11 and 21."""


def score_vector(vector: str) -> float | None:
    """Return the base score, or None if the vector is invalid or of another version."""
    metrics = dict(part.partition(":")[::2] for part in vector.split("/"))
    try:
        return {"3.0": _score_v3, "3.1": _score_v3, "4.0": _score_v4}[metrics["CVSS"]](metrics)
    except KeyError, ValueError:
        return None


def _score_v3(metrics: Mapping[str, str]) -> float:
    """Follow section 7.1 of the CVSS 3.1 specification."""
    loss = 1 - math.prod(1 - _V3_IMPACTS[metrics[name]] for name in "CIA")
    impact, weights, factor = {
        "U": (6.42 * loss, _V3_WEIGHTS, 1.0),
        "C": (7.52 * (loss - 0.029) - 3.25 * (loss - 0.02) ** 15, _V3_CHANGED_WEIGHTS, 1.08),
    }[metrics["S"]]
    exploitability = 8.22 * math.prod(values[metrics[name]] for name, values in weights.items())
    score = min(factor * (impact + exploitability), 10) if impact > 0 else 0
    return math.ceil(round(score * 10, 4)) / 10


def _score_v4(metrics: Mapping[str, str]) -> float:
    """Follow section 8.2 of the CVSS 4.0 specification: interpolate toward the next lower macro vectors."""
    access, effort, own, subsequent = (
        [list(_V4_LEVELS.get(name, "HLN")).index(metrics[name]) for name in names.split()]
        for names in ("AV PR UI", "AC AT", "VC VI VA", "SC SI SA")
    )
    if {*own, *subsequent} == {2}:
        return 0
    eq1 = 2 if all(access) or metrics["AV"] == "P" else int(any(access))
    eq2, eq4 = int(any(effort)), int(all(subsequent))
    eq3 = 2 if all(own) else int(any(own[:2]))
    row, column = _V4_SCORES[eq1, eq2, eq4], 2 * eq3
    distances = {
        (eq1 + 1, eq2, eq4): (sum(access) - eq1) / 4,
        (eq1, eq2 + 1, eq4): 0,
        (eq1, eq2, eq4 + 1): sum(subsequent) / 5,
    }
    drops = [
        (row[column] - _V4_SCORES[lower][column]) * distance
        for lower, distance in distances.items()
        if lower in _V4_SCORES
    ]
    if not all(own):
        drops.append((row[column] - max(row[column + 1 :])) * (sum(own) - eq3) / (7 + eq3))
    # The threat metric counts in the mean, with a distance of zero.
    return round(row[column] - sum(drops) / (len(drops) + 1) + 1e-6, 1)
