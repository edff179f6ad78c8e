"""App configuration for alerts."""

from django.apps import AppConfig


class SignalsConfig(AppConfig):
    name = "integrations.signals"
    label = "signals"
    verbose_name = "Alerts"
