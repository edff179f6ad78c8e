"""The titles and the order of plots, from their file names."""

from typing import Final

from django.utils.text import capfirst

from models_registry.display.metric_names import is_training_metric

_USUAL: Final = ("confusion", "roc_", "precision_recall", "residual", "calibration", "lift")
_ACRONYMS: Final = frozenset({"auc", "pr", "roc", "shap"})


def rank_plot(path: str) -> tuple[bool, int]:
    """Return a sort key that puts the usual plots first, and those of the training data last."""
    usual = (index for index, word in enumerate(_USUAL) if word in path.lower())
    return is_training_metric(path), next(usual, len(_USUAL))


def format_plot_title(path: str) -> str:
    """Turn ``roc_curve_plot.png`` into ``ROC curve``."""
    words = path.rpartition(".")[0].removesuffix("_plot").split("_")
    return capfirst(" ".join(word.upper() if word in _ACRONYMS else word for word in words))
