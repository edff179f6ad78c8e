"""Integrations with external systems: CI gates, alerts, Git providers, tickets and notifications."""

from django.apps import AppConfig


class IntegrationsConfig(AppConfig):
    name = "integrations"
    verbose_name = "Integrations"
