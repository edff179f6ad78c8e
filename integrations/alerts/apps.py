"""App configuration for alerts."""

from django.apps import AppConfig


class AlertsConfig(AppConfig):
    name = "integrations.alerts"
    label = "signals"
    verbose_name = "Alerts"
