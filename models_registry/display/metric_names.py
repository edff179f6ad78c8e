"""The order and direction of metrics, from their names. For display only: gates state their direction."""

import re
from collections.abc import Iterable, Mapping
from typing import Final

_HIGHER_IS_BETTER: Final = frozenset(
    {
        "acc", "accuracy", "auc", "auprc", "auroc", "bleu", "dice", "f1", "gini", "iou", "ks", "map", "mcc",
        "miou", "mrr", "ndcg", "precision", "r2", "recall", "sensitivity", "specificity", "tnr", "tpr",
        "true_negatives", "true_positives",
    }
)  # fmt: skip
_LOWER_IS_BETTER: Final = frozenset(
    {
        "brier", "ece", "error", "false_negative_rate", "false_negatives", "false_positive_rate",
        "false_positives", "fnr", "fpr", "latency", "logloss", "loss", "mae", "mape", "mse", "perplexity",
        "rmse", "wer",
    }
)  # fmt: skip
_USUAL: Final = (
    "accuracy", "acc", "roc_auc", "f1", "rmse", "root_mean_squared_error", "r2", "mae",
    "mean_absolute_error", "auc", "loss", "precision", "recall", "mse", "mean_squared_error",
)  # fmt: skip
_TIMINGS: Final = frozenset({"duration", "runtime", "second", "seconds", "time"})
_SKLEARN_SCORES: Final = frozenset({"best_cv_score", "mean_test_score", "training_score"})
_ESTIMATOR_SCORE: Final = re.compile(r"[A-Z][A-Za-z0-9]*_score(-\d+)?_.+")
"""Autologging's name for ``model.score(X_test, y_test)``, such as ``SVC_score_X_test``."""
_DERIVED: Final = frozenset(
    {
        "delta",
        "diff",
        "difference",
        "drop",
        "gap",
        "neg",
        "rank",
        "ratio",
        "std",
        "threshold",
        "variance",
        "weight",
    }
)
"""Words that change the meaning, as in ``accuracy_gap`` and scikit-learn's ``neg_log_loss``."""


def rank_metric(metric: str) -> tuple[bool, bool, bool, int]:
    """Return a sort key: held-out scores, training scores, other values such as counts, and timings."""
    usual = (index for index, word in enumerate(_USUAL) if _has_word(metric, [word]))
    return (
        is_timing(metric),
        get_metric_direction(metric, {}) is None,
        is_training_metric(metric),
        next(usual, 1 if _ESTIMATOR_SCORE.fullmatch(metric) else len(_USUAL)),
    )


def get_metric_direction(metric: str, directions: Mapping[str, bool]) -> bool | None:
    """Return whether higher is better, from the policy or the words of the name. None if unknown."""
    if metric in directions:
        return directions[metric]
    if _has_word(metric, _DERIVED):
        return None
    is_higher, is_lower = _has_word(metric, _HIGHER_IS_BETTER), _has_word(metric, _LOWER_IS_BETTER)
    if is_higher != is_lower:
        return is_higher
    # scikit-learn's scorers always return higher values for better models.
    return True if metric in _SKLEARN_SCORES or _ESTIMATOR_SCORE.fullmatch(metric) else None


def is_training_metric(metric: str) -> bool:
    """Return whether the name says that it was measured on the training data."""
    return _has_word(metric, ("train", "training"))


def is_cross_validation_score(metric: str) -> bool:
    """Return whether it is a search's score, which is held out but logged with the training data."""
    return metric == "best_cv_score" or metric.startswith("mean_test_")


def is_timing(metric: str) -> bool:
    return _has_word(metric, _TIMINGS) and get_metric_direction(metric, {}) is None


def _has_word(metric: str, words: Iterable[str]) -> bool:
    name = f"_{re.sub(r'[^a-z0-9]+', '_', metric.lower())}_"
    return any(f"_{word}_" in name for word in words)
