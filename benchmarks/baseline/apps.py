"""App configuration for the baseline."""

from django.apps import AppConfig


class BaselineConfig(AppConfig):
    """Gives the app a short label."""

    name = "benchmarks.baseline"
    label = "baseline"
