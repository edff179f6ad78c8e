"""Git providers, which supply the commits between the deployed and the requested version."""

from django.apps import AppConfig


class ForgesConfig(AppConfig):
    name = "integrations.forges"
    label = "forges"
    verbose_name = "Git providers"
