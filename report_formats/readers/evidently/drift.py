"""Evidently's drift rule for each statistical method, which its reports do not include.

A small p-value or a large distance indicates drift, and some methods include the threshold itself.
The table is based on Evidently 0.7.23. Its keys are the methods' display names and short names.
"""

import operator
from collections.abc import Callable, Mapping
from typing import Final

_Compare = Callable[[float, float], bool]

_DRIFT_RULES: Final[tuple[tuple[_Compare, tuple[str, ...]], ...]] = (
    (operator.le, ("K-S p_value", "ks", "Cramer-von Mises", "cramer_von_mises")),
    (
        operator.lt,
        (
            "chi-square p_value", "chisquare", "Z-test p_value", "z", "t_test",
            "Mann-Whitney U-rank test", "mannw", "Anderson-Darling", "anderson",
            "Epps-Singleton", "es", "Fisher's Exact test", "fisher_exact", "g_test",
            "empirical_mmd", "Total-Variation-Distance", "TVD",
        ),
    ),
    (
        operator.ge,
        (
            "PSI", "psi", "Wasserstein distance (normed)", "wasserstein",
            "Jensen-Shannon distance", "jensenshannon", "Hellinger distance", "hellinger",
            "Kullback-Leibler divergence", "kl_div",
        ),
    ),
    (
        operator.gt,
        ("Energy-distance", "ed", "Absolute text content drift", "abs_text_content_drift"),
    ),
)  # fmt: skip
_COMPARISON_BY_METHOD: Final[Mapping[str, _Compare]] = {
    method: compare for compare, methods in _DRIFT_RULES for method in methods
}


def has_drifted(method: str, value: float | None, threshold: float | None) -> bool | None:
    """Return whether the value indicates drift, or None if the method or a number is unknown."""
    compare = _COMPARISON_BY_METHOD.get(method)
    if compare is None or value is None or threshold is None:
        return None
    return compare(value, threshold)
