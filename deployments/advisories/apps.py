"""App configuration for advisory feeds."""

from django.apps import AppConfig


class AdvisoriesConfig(AppConfig):
    name = "deployments.advisories"
    label = "advisories"
    verbose_name = "Advisory feeds"
