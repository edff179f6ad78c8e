"""Whether a higher or a lower value of a metric is better. For display only: gates state their direction."""

import re
from collections.abc import Mapping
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
    "accuracy", "roc_auc", "f1", "auc", "r2", "rmse", "error", "loss", "precision", "recall",
)  # fmt: skip
_DERIVED: Final = frozenset(
    {
        "delta",
        "diff",
        "difference",
        "drop",
        "gap",
        "neg",
        "ratio",
        "std",
        "threshold",
        "variance",
        "weight",
    }
)
"""Words that change the meaning, as in ``accuracy_gap`` and scikit-learn's ``neg_log_loss``."""


def rank_metric(metric: str) -> tuple[bool, bool, int]:
    """Return a sort key that puts the usual scores first, and training values and counts last."""
    name = metric.lower()
    position = next((index for index, word in enumerate(_USUAL) if word in name), len(_USUAL))
    return get_metric_direction(metric, {}) is None, name.startswith("train"), position


def get_metric_direction(metric: str, directions: Mapping[str, bool]) -> bool | None:
    """Return whether higher is better, from the policy or the words of the name. None if unknown."""
    if metric in directions:
        return directions[metric]
    name = f"_{re.sub(r'[^a-z0-9]+', '_', metric.lower())}_"
    is_higher, is_lower, is_derived = (
        any(f"_{word}_" in name for word in words)
        for words in (_HIGHER_IS_BETTER, _LOWER_IS_BETTER, _DERIVED)
    )
    return None if is_derived or is_higher == is_lower else is_higher
