"""Integrations with external systems: CI gates, alerts, Git providers, tickets and notifications."""

from django.apps import AppConfig


class IntegrationsConfig(AppConfig):
    name = "integrations"
    verbose_name = "Integrations"

    def ready(self) -> None:
        """Register the hooks."""
        import integrations.registrations  # noqa: F401, PLC0415 -- needs the models
